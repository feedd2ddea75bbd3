/**
 * The admission policy that refuses the pods of Deployments and StatefulSets while another pod has their world. Each pod with
 * the lock is a parameter. It follows core/pods/world-lock.ts, and for a Deployment's own pods core/guards/shared-volume.ts.
 */
import { HASH_LABEL } from '../../core/deployment/replica-sets.ts';
import { NODE_NAME_FIELD } from '../../core/pods/node-pins.ts';
import { REGISTRY } from '../../core/pods/world-lock.ts';
import { INSTANCE_ID_LABEL, POD_ORDINAL_LABEL } from '../../core/well-known-keys.ts';
import {
  BACKUP_ON_STOP,
  LOCKED_WORLDS_ANNOTATION,
  SHARED_VOLUME_LABEL,
  SHARES_WORLDS_ANNOTATION,
} from '../../crds/api.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { annotationOf, OUTSIDE_SYSTEM, policyObjects } from './objects.ts';

const ownersOf = (pod: string): string => `${pod}.metadata.?ownerReferences.orValue([])`;
const deploymentsOf = (pod: string): string =>
  `${ownersOf(pod)}.filter(o, o.kind == "ReplicaSet").map(o, o.name.substring(0, o.name.lastIndexOf("-")))`;
/** CEL joins only lists of one type. */
const join = (object: string, ...fields: string[]): string =>
  `(${fields.map((field) => `dyn(${object}.?${field}.orValue([]))`).join(' + ')})`;

const AWAITS_BACKUP = `"${BACKUP_ON_STOP}" in params.metadata.?finalizers.orValue([])`;
const HAS_ENDED = 'params.status.phase in ["Succeeded", "Failed"]';
/** The node controller marks the pods of a lost node as unready. Unlike a kubelet, it gives no reason. */
const IS_LOST =
  'has(params.metadata.deletionTimestamp) && params.status.?conditions.orValue([]).exists(c, c.type == "Ready" && c.status == "False" && !has(c.reason))';

const excludes = (key: string, values: string): string =>
  `variables.lines.exists(line, line.startsWith("node " + ${key} + "=") && !${values}.exists(value, line == "node " + ${key} + "=" + value))`;
const TERMS =
  'object.spec.?affinity.?nodeAffinity.?requiredDuringSchedulingIgnoredDuringExecution.?nodeSelectorTerms.orValue([])';
const IS_ELSEWHERE = [
  `has(object.spec.nodeName) && ${excludes(`"${NODE_NAME_FIELD}"`, '[object.spec.nodeName]')}`,
  `object.spec.?nodeSelector.orValue({}).exists(key, ${excludes('key', '[object.spec.nodeSelector[key]]')})`,
  `${TERMS}.size() > 0 && ${TERMS}.all(term, ${join('term', 'matchExpressions', 'matchFields')}.exists(e, e.operator == "In" && ${excludes('e.key', 'e.values')}))`,
].join(' || ');

const WORLD_KEY = [
  'has(v.persistentVolumeClaim) && !v.persistentVolumeClaim.?readOnly.orValue(false) ? "claim " + v.persistentVolumeClaim.claimName',
  'has(v.nfs) && !v.nfs.?readOnly.orValue(false) ? "share " + v.nfs.server + ":" + v.nfs.path',
  'has(v.hostPath) && !variables.isElsewhere ? "directory " + v.hostPath.path',
  '""',
].join(' : ');
const REPOSITORY = `c.image.split("@")[0].find("^(.*/)?[^:]*").substring(c.image.find("${REGISTRY}").size())`;
const LINE = `(${WORLD_KEY}) + " " + ${REPOSITORY} + " /" + m.?subPath.orValue("")`;
const hasMount = (condition: string): string =>
  `${join('c', 'volumeMounts', 'volumeDevices')}.exists(m, !m.?readOnly.orValue(false) && object.spec.volumes.exists(v, m.name == v.name && ${condition}))`;
const HAS_OWN_WORLD = hasMount(`(${WORLD_KEY}) != "" && !(${LINE} in variables.lines)`);
const LACKS_A_WORLD = `variables.lines.exists(line, line.contains(" " + ${REPOSITORY} + " /") && !${hasMount(`${LINE} == line`)})`;

const VARIABLES = {
  lines: `${annotationOf('params', LOCKED_WORLDS_ANNOTATION)}.orValue("").split("\\n")`,
  isElsewhere: IS_ELSEWHERE,
  isSameDeployment: `"${HASH_LABEL}" in object.metadata.?labels.orValue({}) && ${deploymentsOf('object')}.exists(name, name in ${deploymentsOf('params')})`,
  isOtherWorkload: `!${ownersOf('object')}.exists(o, ${ownersOf('params')}.exists(other, other.uid == o.uid))`,
  isSharing: `${annotationOf('object', SHARES_WORLDS_ANNOTATION)}.orValue("") == "true"`,
  hasLockedWorld: `object.spec.containers.exists(c, ${hasMount(`${LINE} in variables.lines`)} && !(${HAS_OWN_WORLD} && ${LACKS_A_WORLD}))`,
};

const refuseIf = (condition: string, message: string): object => ({
  expression: `!(${condition})`,
  messageExpression: `"This is expected: the new server starts once pod " + params.metadata.name + " has saved and stopped. ${message}"`,
  reason: 'Forbidden',
});

/** Kubernetes issue 130887 cannot make these parameters stale, because the API server watches pods from its start. */
export const worldPolicyObjects = (): KubernetesObject[] =>
  policyObjects(
    'holdfast-one-server-per-world',
    {
      // It sees the pods of every workload, and an error must not keep those from starting.
      failurePolicy: 'Ignore',
      paramKind: { apiVersion: 'v1', kind: 'Pod' },
      matchConstraints: {
        namespaceSelector: OUTSIDE_SYSTEM,
        // The planner holds these back itself, and each of a thousand pods would be compared with all the others.
        objectSelector: {
          matchExpressions: [INSTANCE_ID_LABEL, POD_ORDINAL_LABEL].map((key) => ({ key, operator: 'DoesNotExist' })),
        },
        resourceRules: [{ apiGroups: [''], apiVersions: ['v1'], resources: ['pods'], operations: ['CREATE'] }],
      },
      matchConditions: [
        {
          name: 'may-be-a-server',
          expression: `!request.dryRun && ${ownersOf('object')}.exists(o, o.kind in ["ReplicaSet", "StatefulSet"])`,
        },
        { name: 'lock-holds', expression: `${AWAITS_BACKUP} || !(${HAS_ENDED} || ${IS_LOST})` },
      ],
      variables: Object.entries(VARIABLES).map(([name, expression]) => ({ name, expression })),
      validations: [
        refuseIf('variables.isSameDeployment', 'Its PlayerGuard shows what that waits for.'),
        refuseIf(
          'variables.isOtherWorkload && !variables.isSharing && variables.hasLockedWorld',
          `It runs the same game on the same volume. If both are to run, give either pod template the annotation ${SHARES_WORLDS_ANNOTATION}: 'true'.`,
        ),
      ],
    },
    'Deny',
    {
      paramRef: {
        selector: { matchExpressions: [{ key: SHARED_VOLUME_LABEL, operator: 'Exists' }] },
        parameterNotFoundAction: 'Allow',
      },
    },
  );
