/** The permissions and the other objects of each `--deployments` mode. */

import type { DeploymentMode } from '../../core/deployment/forms.ts';
import { API_GROUP, GATEWAY_GROUP, IMAGE_LOADER, REPLICA_SET_POLICY } from '../../crds/api.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { admissionPolicies, admissionPolicyBindings } from '../../kubernetes/resource-types.ts';
import { keepStepsPolicyObjects, replicaSetPolicyObjects, warningPolicyObjects } from './deployment-policies.ts';
import { boundRole, type PolicyRule, rule, WATCH } from './rbac.ts';

const COMMON_RULES: PolicyRule[] = [
  rule('apps', ['deployments'], WATCH),
  rule('apps', ['deployments/status'], ['patch']),
  rule('apps', ['deployments/finalizers'], ['update']),
  rule('apps', ['replicasets'], [...WATCH, 'create', 'patch']),
  rule(API_GROUP, [IMAGE_LOADER.plural], ['create', 'delete']),
  // For traffic weights. RBAC cannot limit these to the labeled Services and budgets, and the routes that name those Services.
  rule('', ['services'], [...WATCH, 'patch']),
  rule(GATEWAY_GROUP, ['httproutes', 'grpcroutes'], [...WATCH, 'patch']),
  rule('policy', ['poddisruptionbudgets'], [...WATCH, 'patch']),
  rule('autoscaling', ['horizontalpodautoscalers'], WATCH),
];

export const DEPLOYMENT_RULES: Record<DeploymentMode, PolicyRule[]> = {
  'opt-in': [
    ...COMMON_RULES,
    {
      ...rule(admissionPolicies.group, [admissionPolicies.plural, admissionPolicyBindings.plural], ['get']),
      resourceNames: [REPLICA_SET_POLICY],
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

export const deploymentObjects = (mode: DeploymentMode, nativeUsers?: string[]): KubernetesObject[] => [
  ...boundRole('holdfast-deployments', DEPLOYMENT_RULES[mode]),
  ...(mode === 'opt-in' ? [...replicaSetPolicyObjects(nativeUsers), ...warningPolicyObjects()] : []),
  ...keepStepsPolicyObjects(),
];
