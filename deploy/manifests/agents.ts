/** The permissions of the pods that report through their own annotations: the agents of VMs, and restic's pods. */
import { NODE_REPORT_ANNOTATION, POWER_STATUS_ANNOTATION } from '../../core/compute-node/names.ts';
import { AGENT_ACCOUNT } from '../../core/restic/names.ts';
import { RESTIC_REPORT_ANNOTATION } from '../../core/restic/protocol.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { object, policyObjects } from './objects.ts';
import { AGENT_ACCOUNTS, RBAC_GROUP, rule } from './rbac.ts';

const WRITABLE_ANNOTATIONS = [POWER_STATUS_ANNOTATION, NODE_REPORT_ANNOTATION, RESTIC_REPORT_ANNOTATION];
/** Everything else that an update of a pod can change, apart from `managedFields`, which every write changes. */
const READ_ONLY_FIELDS = [
  'spec',
  'metadata.?labels',
  'metadata.?finalizers',
  'metadata.?ownerReferences',
  'metadata.?generateName',
];

const IS_AGENT = `request.userInfo.username.matches("^system:serviceaccount:[^:]+:(${AGENT_ACCOUNTS.join('|')})$")`;
const IS_OWN_POD =
  'oldObject.metadata.uid in request.userInfo.?extra[?"authentication.kubernetes.io/pod-uid"].orValue([])';
const IS_KEY_ALLOWED = `key in ${JSON.stringify(WRITABLE_ANNOTATIONS)} || variables.after[?key] == variables.before[?key]`;
const IS_REST_UNCHANGED = [
  ...READ_ONLY_FIELDS.map((field) => `object.${field} == oldObject.${field}`),
  `[variables.before, variables.after].all(annotations, annotations.all(key, ${IS_KEY_ALLOWED}))`,
].join(' && ');

/** The policy comes first, so that the ClusterRoles are never applied without it. */
export const agentAccessObjects = (): KubernetesObject[] => [
  ...agentPolicyObjects(),
  ...AGENT_ACCOUNTS.map((name) =>
    object(`${RBAC_GROUP}/v1`, 'ClusterRole', { name }, { rules: [rule('', ['pods'], ['patch'])] }),
  ),
];

/** RBAC cannot limit a patch to one pod or one annotation. */
function agentPolicyObjects(): KubernetesObject[] {
  const mayChangeOnly = (what: string, expression: string): object => ({
    expression,
    message: `${AGENT_ACCOUNTS.join(' and ')} may change only ${what}.`,
    reason: 'Forbidden',
  });
  return policyObjects(AGENT_ACCOUNT, {
    matchConstraints: {
      resourceRules: [{ apiGroups: [''], apiVersions: ['v1'], resources: ['pods'], operations: ['UPDATE'] }],
    },
    matchConditions: [{ name: 'agents', expression: IS_AGENT }],
    variables: [
      { name: 'before', expression: 'oldObject.metadata.?annotations.orValue({})' },
      { name: 'after', expression: 'object.metadata.?annotations.orValue({})' },
    ],
    validations: [
      mayChangeOnly('the pod that its token is bound to', IS_OWN_POD),
      mayChangeOnly(`the annotations ${WRITABLE_ANNOTATIONS.join(', ')}`, IS_REST_UNCHANGED),
    ],
  });
}
