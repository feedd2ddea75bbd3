/** What the chart needs besides the usual rules, when it installs Holdfast for a list of namespaces. */
import { RECORD_CONDITION } from '../../core/deployment/rollout-record.ts';
import { BCS_LOCKS, CLUSTER_RESOURCES } from '../../core/installation/confinement.ts';
import { READINESS_GATE } from '../../core/well-known-keys.ts';
import {
  API_GROUP,
  API_VERSION,
  COMPUTE_API_VERSION,
  COMPUTE_GROUP,
  HOLDFAST_GROUP,
  SERVERS_FINALIZER,
} from '../../crds/api.ts';
import { apiVersionOf, FINALIZED_TYPES } from '../../kubernetes/resource-types.ts';
import { hasCanary, policyObjects } from './objects.ts';
import { BCS_LOCK_RULES, protectionRules, RBAC_GROUP, rule } from './rbac.ts';

const matching = (apiGroups: string[], resources: string[], operations = ['CREATE', 'UPDATE']): object => ({
  apiGroups,
  apiVersions: ['*'],
  resources,
  operations,
  scope: 'Namespaced',
});

/** Tells an author that nothing will happen, without showing the list. The chart selects the other namespaces. */
const warningPolicy = policyObjects(
  'holdfast-unserved-namespaces',
  {
    failurePolicy: 'Ignore',
    matchConstraints: {
      resourceRules: [
        matching([API_GROUP, COMPUTE_GROUP, HOLDFAST_GROUP], ['*']),
        matching(['apps'], ['deployments']),
        matching([API_GROUP, HOLDFAST_GROUP], ['*'], ['DELETE']),
      ],
    },
    validations: [
      {
        expression: `object == null || request.resource.group == "apps" && !${hasCanary('object')}`,
        messageExpression:
          '"Holdfast does not serve the namespace " + request.namespace + ", so " + (request.resource.group == "apps" ? "this Deployment rolls out without its steps" : "it ignores this object") + ". An administrator can add it to the value `namespaces` of the chart."',
      },
      {
        expression: `object != null || !("${SERVERS_FINALIZER}" in oldObject.metadata.?finalizers.orValue([]))`,
        messageExpression:
          '"Holdfast no longer serves this namespace, so the deletion waits for: holdfast remove-finalizers -n " + request.namespace',
      },
    ],
  },
  'Warn',
);

const CLEANERS = '["system:serviceaccount:kube-system:namespace-controller", "system:kube-controller-manager"]';

/** The deletion of a namespace would take the controller's Roles before it has removed its finalizers, and so never end. */
const rolePolicies = FINALIZED_TYPES.flatMap((type) => {
  const { kind, plural } = type;
  const spec = {
    failurePolicy: 'Ignore',
    paramKind: { apiVersion: apiVersionOf(type), kind },
    matchConstraints: {
      resourceRules: [matching([RBAC_GROUP], ['roles', 'rolebindings'], ['DELETE'])],
      objectSelector: { matchLabels: { 'app.kubernetes.io/part-of': 'holdfast' } },
    },
    matchConditions: [{ name: 'by-the-namespace-controller', expression: `request.userInfo.username in ${CLEANERS}` }],
    validations: [
      {
        expression: `!("${SERVERS_FINALIZER}" in dyn(params).metadata.?finalizers.orValue([]))`,
        message: "Holdfast's Roles stay until it has removed its finalizers.",
      },
    ],
  };
  const paramRef = { selector: {}, parameterNotFoundAction: 'Allow' };
  return policyObjects(`holdfast-keep-roles-${plural}`, spec, 'Deny', { paramRef });
});

export const CONFINED = {
  clusterResources: CLUSTER_RESOURCES,
  /** To find the other replicas, and to say why the admission server does not answer. */
  ownNamespace: [rule('', ['pods'], ['list'])],
  /** A pod of Temporal that has the certificate of a lost CA is replaced. */
  builtInTemporal: [rule('', ['pods'], ['delete'])],
  protection: protectionRules('roles'),
  bcsNamespace: BCS_LOCKS.namespace,
  bcsLocks: BCS_LOCK_RULES,
  gameApiVersion: API_VERSION,
  readinessGate: READINESS_GATE,
  vmApiVersion: COMPUTE_API_VERSION,
  rolloutCondition: RECORD_CONDITION,
  finalizer: SERVERS_FINALIZER,
  finalizedKinds: FINALIZED_TYPES.map((type) => `${apiVersionOf(type)}/${type.kind}`),
  rolePolicies,
  warningPolicy,
};
