/** The admission policy that refuses a Deployment's next pod while a guarded one has its world. See core/guards/shared-volume.ts. */
import { HASH_LABEL } from '../../core/deployment/replica-sets.ts';
import { SHARED_VOLUME_LABEL } from '../../crds/api.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { OUTSIDE_SYSTEM, policyObjects } from './objects.ts';

const withLabel = (key: string): object => ({ matchExpressions: [{ key, operator: 'Exists' }] });
const deploymentsOf = (pod: string): string =>
  `${pod}.metadata.?ownerReferences.orValue([]).filter(o, o.kind == "ReplicaSet").map(o, o.name.substring(0, o.name.lastIndexOf("-")))`;

const HAS_ENDED = 'params.status.phase in ["Succeeded", "Failed"]';
/** The node controller marks the pods of a lost node as unready. Unlike a kubelet, it gives no reason. */
const IS_LOST =
  'has(params.metadata.deletionTimestamp) && params.status.?conditions.orValue([]).exists(c, c.type == "Ready" && c.status == "False" && !has(c.reason))';

/** Kubernetes issue 130887 cannot make these parameters stale, because the API server watches pods from its start. */
export const worldPolicyObjects = (): KubernetesObject[] =>
  policyObjects(
    'holdfast-one-server-per-world',
    {
      // It sees the pods of every Deployment, and an error must not keep those from starting.
      failurePolicy: 'Ignore',
      paramKind: { apiVersion: 'v1', kind: 'Pod' },
      matchConstraints: {
        namespaceSelector: OUTSIDE_SYSTEM,
        objectSelector: withLabel(HASH_LABEL),
        resourceRules: [{ apiGroups: [''], apiVersions: ['v1'], resources: ['pods'], operations: ['CREATE'] }],
      },
      validations: [
        {
          expression: `request.dryRun || !${deploymentsOf('object')}.exists(name, name in ${deploymentsOf('params')}) || ${HAS_ENDED} || ${IS_LOST}`,
          messageExpression:
            '"This is expected: the new server starts once pod " + params.metadata.name + " has saved and stopped. Its PlayerGuard shows what that waits for."',
          reason: 'Forbidden',
        },
      ],
    },
    'Deny',
    { paramRef: { selector: withLabel(SHARED_VOLUME_LABEL), parameterNotFoundAction: 'Allow' } },
  );
