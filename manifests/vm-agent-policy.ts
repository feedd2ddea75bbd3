/** The admission policy for the agents. RBAC cannot limit a patch to one pod or one annotation. Needs Kubernetes 1.30. */
import { AGENT_ACCOUNT, NODE_REPORT_ANNOTATION, POWER_STATUS_ANNOTATION } from '../core/compute-node/names.ts';
import type { KubernetesObject } from '../crds/kubernetes.ts';
import { policyObjects } from './objects.ts';

const WRITABLE_ANNOTATIONS = [POWER_STATUS_ANNOTATION, NODE_REPORT_ANNOTATION];
/** Everything else that an update of a pod can change, apart from `managedFields`, which every write changes. */
const READ_ONLY_FIELDS = [
  'spec',
  'metadata.?labels',
  'metadata.?finalizers',
  'metadata.?ownerReferences',
  'metadata.?generateName',
];

const IS_AGENT = `request.userInfo.username.matches("^system:serviceaccount:[^:]+:${AGENT_ACCOUNT}$")`;
const IS_OWN_POD =
  'oldObject.metadata.uid in request.userInfo.?extra[?"authentication.kubernetes.io/pod-uid"].orValue([])';
const IS_KEY_ALLOWED = `key in ${JSON.stringify(WRITABLE_ANNOTATIONS)} || variables.after[?key] == variables.before[?key]`;
const IS_REST_UNCHANGED = [
  ...READ_ONLY_FIELDS.map((field) => `object.${field} == oldObject.${field}`),
  `[variables.before, variables.after].all(annotations, annotations.all(key, ${IS_KEY_ALLOWED}))`,
].join(' && ');

export function vmAgentPolicyObjects(): KubernetesObject[] {
  const mayChangeOnly = (what: string, expression: string): object => ({
    expression,
    message: `${AGENT_ACCOUNT} may change only ${what}.`,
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
      mayChangeOnly(`the annotations ${WRITABLE_ANNOTATIONS.join(' and ')}`, IS_REST_UNCHANGED),
    ],
  });
}
