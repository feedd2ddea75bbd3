/** The admission policies for the backups of claims: their locks, and who may ask for one. */
import { BACKUP_LABEL } from '../../core/restic/names.ts';
import { REPOSITORY_LABEL } from '../../core/restic/protocol.ts';
import { REVISION_LABEL } from '../../core/well-known-keys.ts';
import { COMPUTE_API_VERSION, COMPUTE_NODE_BACKUP, LOCK_LABEL } from '../../crds/api.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { computeBackupSchedules, computeNodeBackups } from '../../kubernetes/resource-types.ts';
import { authorPolicy, inNamespace } from './author-policy.ts';
import { OUTSIDE_SYSTEM, policyObjects } from './objects.ts';

const WRITES_TO_CLAIM = `object.spec.?volumes.orValue([]).exists(v, has(v.persistentVolumeClaim) && v.persistentVolumeClaim.claimName == params.spec.?claim.orValue("") && !v.persistentVolumeClaim.?readOnly.orValue(false) && (dyn(object.spec.containers) + dyn(object.spec.?initContainers.orValue([]))).exists(c, c.?volumeMounts.orValue([]).exists(m, m.name == v.name && !m.?readOnly.orValue(false))))`;

/** The rule of core/restic/claim-lock.ts. */
export const lockPolicyObjects = (): KubernetesObject[] =>
  policyObjects(
    'holdfast-locked-claims',
    {
      // It sees the pods of every workload, and must not keep those from starting if the CRD is gone. A restore tests it first.
      failurePolicy: 'Ignore',
      paramKind: { apiVersion: COMPUTE_API_VERSION, kind: COMPUTE_NODE_BACKUP.kind },
      matchConstraints: {
        namespaceSelector: OUTSIDE_SYSTEM,
        objectSelector: { matchExpressions: [{ key: REPOSITORY_LABEL, operator: 'DoesNotExist' }] },
        resourceRules: [{ apiGroups: [''], apiVersions: ['v1'], resources: ['pods'], operations: ['CREATE'] }],
      },
      matchConditions: [
        // The check of a new template is a dry run, and must pass.
        {
          name: 'real-or-probe',
          expression: `!request.dryRun || "${BACKUP_LABEL}" in object.metadata.?labels.orValue({})`,
        },
        { name: 'writes-to-claim', expression: WRITES_TO_CLAIM },
      ],
      variables: Object.entries({
        mode: `params.metadata.labels["${LOCK_LABEL}"]`,
        revisions: 'params.spec.?stop.?revisions.orValue([params.spec.?atStop.?server.?revision.orValue("-")])',
        revision: `object.metadata.?labels[?"${REVISION_LABEL}"].orValue(object.metadata.?ownerReferences.orValue([]).filter(o, o.?controller.orValue(false)).map(o, o.name).join())`,
      }).map(([name, expression]) => ({ name, expression })),
      validations: [
        {
          expression:
            'variables.mode in ["only", "except"] && (variables.revision in variables.revisions) == (variables.mode == "only")',
          messageExpression:
            '"The claim " + params.spec.claim + " is locked by ComputeNodeBackup " + params.metadata.name + ". The status of the workload or its PlayerGuard says until when."',
          reason: 'Forbidden',
        },
      ],
    },
    'Deny',
    {
      paramRef: {
        selector: { matchExpressions: [{ key: LOCK_LABEL, operator: 'Exists' }] },
        parameterNotFoundAction: 'Allow',
      },
    },
  );

/** Whoever may create pods can read any claim anyway, and whoever may patch them can stop any server. */
const needsPodVerb = (field: string, verb: string): object => ({
  expression: `!has(object.spec.${field}) || ${inNamespace('', 'pods')}.check("${verb}").allowed()`,
  messageExpression: `"spec.${field}: " + request.userInfo.username + " may not ${verb} pods"`,
  reason: 'Forbidden',
});

export const backupAuthorPolicyObjects = (): KubernetesObject[] => [
  ...authorPolicy('holdfast-claim-backups', computeNodeBackups, {
    validations: [
      needsPodVerb('claim', 'create'),
      needsPodVerb('stop', 'patch'),
      {
        expression: '!has(object.spec.stop) || object.spec.stop.user == request.userInfo.username',
        messageExpression: '"spec.stop.user must be the name of the author, " + request.userInfo.username',
        reason: 'Forbidden',
      },
    ],
  }),
  ...authorPolicy('holdfast-claim-schedules', computeBackupSchedules, {
    validations: [needsPodVerb('claimSelector', 'create')],
  }),
];
