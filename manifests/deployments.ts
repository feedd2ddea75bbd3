/** The permissions of each `--deployments` mode, and the admission policy of opt-in mode. */
import { RECORD_CONDITION } from '../core/deployment/rollout-record.ts';
import type { DeploymentMode } from '../core/deployment/types.ts';
import { API_GROUP, CANARY_ANNOTATION, IMAGE_LOADER, UNPAUSE_POLICY } from '../crds/api.ts';
import type { KubernetesObject } from '../crds/kubernetes.ts';
import { admissionPolicies, admissionPolicyBindings } from '../kubernetes/resource-types.ts';
import { policyObjects } from './objects.ts';
import { boundRole, type PolicyRule, rule, WATCH } from './rbac.ts';

const COMMON_RULES: PolicyRule[] = [
  rule('apps', ['deployments'], WATCH),
  rule('apps', ['deployments/status'], ['patch']),
  rule('apps', ['deployments/finalizers'], ['update']),
  rule('apps', ['replicasets'], [...WATCH, 'create', 'patch']),
  rule(API_GROUP, [IMAGE_LOADER.plural], ['create', 'delete']),
];

export const DEPLOYMENT_RULES: Record<DeploymentMode, PolicyRule[]> = {
  'opt-in': [
    ...COMMON_RULES,
    {
      ...rule(admissionPolicies.group, [admissionPolicies.plural, admissionPolicyBindings.plural], ['get']),
      resourceNames: [UNPAUSE_POLICY],
    },
  ],
  replace: [
    ...COMMON_RULES,
    rule('apps', ['replicasets'], ['delete']),
    // `patch` is for the rollback annotation, and the others are for the probe that detects the native controller.
    rule('apps', ['deployments'], ['patch', 'create']),
    { ...rule('apps', ['deployments'], ['delete']), resourceNames: ['holdfast-probe'] },
  ],
};

const hasAnnotation = (object: string): string => `${object}.metadata.?annotations[?"${CANARY_ANNOTATION}"].hasValue()`;
const isOptedIn = (object: string): string =>
  `${hasAnnotation(object)} && ${object}.spec.?paused.orValue(false) && ${object}.spec.strategy.type == "Recreate"`;

/** The status is current and shows no rollout, and this update does not start one. */
const IS_IDLE = [
  'oldObject.status.?observedGeneration.orValue(0) == oldObject.metadata.generation',
  'oldObject.status.?updatedReplicas.orValue(0) == oldObject.status.?replicas.orValue(0)',
  `!oldObject.status.?conditions.orValue([]).exists(each, each.type == "${RECORD_CONDITION}")`,
  'object.spec.template == oldObject.spec.template',
].join(' && ');

/** Unpaused with the Recreate strategy, the native controller would delete every pod that is not updated yet. */
export const unpausePolicyObjects = (): KubernetesObject[] =>
  policyObjects(UNPAUSE_POLICY, {
    matchConstraints: {
      resourceRules: [{ apiGroups: ['apps'], apiVersions: ['v1'], resources: ['deployments'], operations: ['UPDATE'] }],
    },
    matchConditions: [{ name: 'opted-in', expression: isOptedIn('oldObject') }],
    validations: [
      {
        expression: `(${isOptedIn('object')}) || object.spec.strategy.type == "RollingUpdate" || (!${hasAnnotation('object')} && ${IS_IDLE})`,
        message: `Holdfast rolls out this Deployment, and unpausing it would recreate its pods. To continue a rollout, use holdfast resume. To opt out, set spec.strategy.type to RollingUpdate in the same update, or remove the annotation ${CANARY_ANNOTATION} between rollouts.`,
        reason: 'Forbidden',
      },
    ],
  });

export const deploymentObjects = (mode: DeploymentMode): KubernetesObject[] => [
  ...boundRole('holdfast-deployments', DEPLOYMENT_RULES[mode]),
  ...(mode === 'opt-in' ? unpausePolicyObjects() : []),
];
