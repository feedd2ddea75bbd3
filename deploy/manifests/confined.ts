/** What the chart needs besides the usual rules, when it installs Holdfast for a list of namespaces. */
import { RECORD_CONDITION } from '../../core/deployment/rollout-record.ts';
import { BCS_LOCKS, CLUSTER_RESOURCES } from '../../core/installation/confinement.ts';
import { READINESS_GATE } from '../../core/well-known-keys.ts';
import {
  API_GROUP,
  API_VERSION,
  CANARY_ANNOTATION,
  COMPUTE_API_VERSION,
  COMPUTE_GROUP,
  HOLDFAST_GROUP,
} from '../../crds/api.ts';
import { policyObjects } from './objects.ts';
import { BCS_LOCK_RULES, protectionRules, rule } from './rbac.ts';

const matching = (apiGroups: string[], resources: string[]): object => ({
  apiGroups,
  apiVersions: ['*'],
  resources,
  operations: ['CREATE', 'UPDATE'],
  scope: 'Namespaced',
});

/** Tells an author that nothing will happen, without showing the list. The chart selects the other namespaces. */
const warningPolicy = policyObjects(
  'holdfast-unserved-namespaces',
  {
    failurePolicy: 'Ignore',
    matchConstraints: {
      resourceRules: [matching([API_GROUP, COMPUTE_GROUP, HOLDFAST_GROUP], ['*']), matching(['apps'], ['deployments'])],
    },
    validations: [
      {
        expression: `request.resource.group == "apps" && !object.metadata.?annotations[?"${CANARY_ANNOTATION}"].hasValue()`,
        messageExpression:
          '"Holdfast does not serve the namespace " + request.namespace + ", so " + (request.resource.group == "apps" ? "this Deployment rolls out without its steps" : "it ignores this object") + ". An administrator can add it to the value `namespaces` of the chart."',
      },
    ],
  },
  'Warn',
);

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
  warningPolicy,
};
