/** The controller's least-privilege RBAC permissions. The source of deploy/rbac.yaml and the chart's rules. */

import { DOCTOR_PROBE } from '../../core/admission/doctor-probe.ts';
import { BCS_LOCKS } from '../../core/installation/confinement.ts';
import { PROTECTION_ROLE } from '../../core/protection/budget.ts';
import { AGENT_ACCOUNT, RESTIC_ACCOUNT } from '../../core/restic/names.ts';
import {
  AGONES_SDK_ACCOUNT,
  API_GROUP,
  AUDIT_RECORD,
  CLAIM_POLICY,
  COMMAND,
  COMMAND_POLICY,
  COMPUTE_BACKUP_REPOSITORY,
  COMPUTE_BACKUP_SCHEDULE,
  COMPUTE_GROUP,
  COMPUTE_NODE,
  COMPUTE_NODE_BACKUP,
  GAME_DEPLOYMENT,
  GAME_STATEFUL_SET,
  HOLDFAST_GROUP,
  HOOK_RUN,
  HOOK_TEMPLATE,
  IMAGE_LOADER,
  IN_USE_BUDGET,
  NOTIFIER,
  PLAYER_GUARD,
  PLAYERS_LEASE,
  RELEASE,
  SIDECAR_VERB,
} from '../../crds/api.ts';
import { MEMBER_VERBS } from '../../crds/command.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import {
  admissionPolicies,
  admissionPolicyBindings,
  computeDisks,
  FINALIZED_TYPES,
} from '../../kubernetes/resource-types.ts';
import { object } from './objects.ts';

export interface PolicyRule {
  apiGroups: string[];
  resources: string[];
  verbs: string[];
  resourceNames?: string[];
}

const NAME = 'holdfast';
const NAMESPACE = 'holdfast-system';
export const RBAC_GROUP = 'rbac.authorization.k8s.io';
export const WATCH: string[] = ['get', 'list', 'watch'];
export const WORKLOADS: readonly string[] = [GAME_DEPLOYMENT.plural, GAME_STATEFUL_SET.plural];

/** What a Release needs in each namespace that has members. */
export const RELEASE_MEMBER_RULES: PolicyRule[] = [
  rule(API_GROUP, [...WORKLOADS], [...WATCH, ...MEMBER_VERBS, 'abort', 'retry', 'resume', 'promote']),
  rule('apps', ['deployments'], [...WATCH, ...MEMBER_VERBS, 'abort', 'retry', 'resume', 'promote']),
  rule('apps', ['replicasets'], WATCH),
  rule(COMPUTE_GROUP, [COMPUTE_NODE.plural], [...WATCH, 'restart', 'abort', 'retry']),
  rule(HOLDFAST_GROUP, [COMMAND.plural], [...WATCH, 'create']),
];

/** Lets a Release name what it leaves out. It changes none of these kinds, so its author need not have them. */
export const RELEASE_SURVEY_RULES: PolicyRule[] = [
  rule('apps', ['statefulsets', 'daemonsets'], ['list', 'watch']),
  rule('batch', ['cronjobs', 'jobs'], ['list', 'watch']),
  rule(HOLDFAST_GROUP, [RELEASE.plural], ['list', 'watch']),
];

export const BCS_LOCK_RULES: PolicyRule[] = [
  { ...rule('coordination.k8s.io', ['leases'], ['get']), resourceNames: BCS_LOCKS.names },
  { ...rule('', ['endpoints'], ['get']), resourceNames: BCS_LOCKS.names },
];

/** For every program that serves /metrics, to check its callers. */
export const METRICS_RULES: PolicyRule[] = [
  rule('authentication.k8s.io', ['tokenreviews'], ['create']),
  rule('authorization.k8s.io', ['subjectaccessreviews'], ['create']),
];

/** Users own the spec of a workload. RBAC cannot limit a patch to one field, so controller-policy.ts does. */
export const RULES: PolicyRule[] = [
  rule(API_GROUP, [...WORKLOADS, HOOK_TEMPLATE.plural, IMAGE_LOADER.plural], WATCH),
  // For the time of a restart, and for `holdfast.dev/write-paused`.
  rule(API_GROUP, [...WORKLOADS], ['patch']),
  rule(API_GROUP, [HOOK_RUN.plural], [...WATCH, 'create', 'patch', 'delete']),
  rule(
    API_GROUP,
    [...WORKLOADS, HOOK_RUN.plural, IMAGE_LOADER.plural].map((plural) => `${plural}/status`),
    ['update', 'patch'],
  ),
  // Required to set blockOwnerDeletion if the OwnerReferencesPermissionEnforcement admission plugin is on.
  rule(
    API_GROUP,
    WORKLOADS.map((plural) => `${plural}/finalizers`),
    ['update'],
  ),
  rule('', ['pods'], [...WATCH, 'create', 'patch', 'delete']),
  rule('', ['pods/status', 'pods/resize'], ['patch']),
  // For the hook provider `job`, and because only the end of its log shows that a terminating world's game has exited.
  rule('', ['pods/log'], ['get']),
  // The controller never deletes a claim. It patches only its size, and the annotations that keep Argo CD from pruning one.
  rule('', ['persistentvolumeclaims'], [...WATCH, 'create', 'patch']),
  // To tell which worlds stay on a drained node.
  rule('', ['persistentvolumes'], ['get']),
  // For `spec.config`. The controller writes only its own copies, but RBAC cannot select by label.
  rule('', ['configmaps'], [...WATCH, 'create', 'patch', 'delete']),
  // To fit the containers that Holdfast adds to a pod, and to keep the pull secrets that the pod would have had.
  rule('', ['limitranges'], ['list']),
  { ...rule('', ['serviceaccounts'], ['get']), resourceNames: ['default', AGONES_SDK_ACCOUNT] },
  // For the Secrets that a HookTemplate references.
  rule('', ['secrets'], ['get']),
  rule('apps', ['controllerrevisions'], [...WATCH, 'create', 'patch', 'delete']),
  rule('', ['nodes'], WATCH),
  // A restart in place closes the readiness gate of a pod that one of these selects.
  rule('', ['services'], ['list', 'watch']),
  rule('policy', ['poddisruptionbudgets'], ['list', 'watch']),
  // It then waits until the pod has left these.
  rule('discovery.k8s.io', ['endpointslices'], ['list', 'watch']),
  // For `spec.serviceTemplate`. The controller writes only its own Services.
  rule('', ['services'], ['create', 'patch', 'delete']),
  // Events are read only in namespaces that have a Notifier.
  rule('', ['events'], ['list', 'watch', 'create', 'patch']),
  rule(HOLDFAST_GROUP, [NOTIFIER.plural, PLAYER_GUARD.plural], WATCH),
  rule(HOLDFAST_GROUP, [`${PLAYER_GUARD.plural}/status`], ['update']),
  // A server-side apply names the object that it creates.
  { ...rule('coordination.k8s.io', ['leases'], ['create', 'patch', 'delete']), resourceNames: [PLAYERS_LEASE] },
  // To see whether the owner of a guarded pod still wants it gone.
  rule('apps', ['statefulsets'], ['get']),
  rule(HOLDFAST_GROUP, [`${NOTIFIER.plural}/status`], ['patch']),
  rule(HOLDFAST_GROUP, [COMMAND.plural], [...WATCH, 'patch', 'delete']),
  rule(HOLDFAST_GROUP, [`${COMMAND.plural}/status`], ['patch']),
  rule(HOLDFAST_GROUP, [RELEASE.plural], WATCH),
  rule(HOLDFAST_GROUP, [`${RELEASE.plural}/status`], ['update']),
  rule(HOLDFAST_GROUP, [`${RELEASE.plural}/finalizers`], ['update']),
  ...RELEASE_MEMBER_RULES,
  ...RELEASE_SURVEY_RULES,
  ...METRICS_RULES,
  {
    ...rule(admissionPolicies.group, [admissionPolicies.plural, admissionPolicyBindings.plural], ['get']),
    resourceNames: [COMMAND_POLICY, CLAIM_POLICY],
  },
  // For the cluster's identity, and because a namespace's audit begins at its creation.
  rule('', ['namespaces'], ['get']),
  // For startup checks: the installed CRDs, and the leader locks of the BCS operators.
  rule('apiextensions.k8s.io', ['customresourcedefinitions'], ['get']),
  ...BCS_LOCK_RULES,
];

/** Each has a ClusterRole of its name, and all are limited by the policy in agents.ts. */
export const AGENT_ACCOUNTS = [AGENT_ACCOUNT, RESTIC_ACCOUNT];

/** For those accounts in the namespace of each VM or repository. */
export const AGENT_ACCOUNT_RULES: PolicyRule[] = [
  rule('', ['serviceaccounts'], ['create']),
  rule(RBAC_GROUP, ['rolebindings'], ['create']),
  { ...rule(RBAC_GROUP, ['clusterroles'], ['bind']), resourceNames: AGENT_ACCOUNTS },
];

export const BACKUP_KINDS = [COMPUTE_NODE_BACKUP, COMPUTE_BACKUP_REPOSITORY, COMPUTE_BACKUP_SCHEDULE].map(
  ({ plural }) => plural,
);

export const BACKUP_RULES: PolicyRule[] = [
  rule(COMPUTE_GROUP, BACKUP_KINDS, WATCH),
  rule(
    COMPUTE_GROUP,
    BACKUP_KINDS.map((plural) => `${plural}/status`),
    ['update', 'patch'],
  ),
  // For stops and schedules, for locks and finalizers, and for the snapshots that a repository gains and loses.
  rule(COMPUTE_GROUP, [COMPUTE_NODE_BACKUP.plural], ['create', 'patch', 'delete']),
  // A namespace that is being deleted takes no backup, and must not wait for one.
  rule('', ['namespaces'], ['get']),
  // A restic pod gets its task and the repository's credentials in a Secret that it owns.
  rule('', ['secrets'], ['create']),
  ...AGENT_ACCOUNT_RULES,
];

/** For the hook provider `job`. */
export const JOB_HOOK_RULES: PolicyRule[] = [rule('batch', ['jobs'], ['get', 'list', 'create', 'patch', 'delete'])];

/** For `fleet.agonesSdk`. Without `bind`, the API server accepts only a role that exists and grants no more than the controller has. */
export const AGONES_SDK_RULES: PolicyRule[] = [
  rule('', ['serviceaccounts'], ['get', 'create']),
  rule(RBAC_GROUP, ['rolebindings'], ['create']),
  // So it needs the role's verb. `update` allows no more than its `patch`, and keeps the role's policy from limiting it.
  rule('', ['pods'], [SIDECAR_VERB, 'update']),
  // To tell whether a fleet's own ServiceAccount has the role.
  rule('authorization.k8s.io', ['localsubjectaccessreviews'], ['create']),
];

/** Granted only in the namespace of the Lease. RBAC cannot restrict `create` to a name. */
export const LEADER_ELECTION_RULES: PolicyRule[] = [
  rule(HOLDFAST_GROUP, [AUDIT_RECORD.plural], [...WATCH, 'create', 'patch', 'delete']),
  rule('coordination.k8s.io', ['leases'], ['create']),
  { ...rule('coordination.k8s.io', ['leases'], ['get', 'patch']), resourceNames: [NAME] },
];

export function rule(group: string, resources: string[], verbs: string[]): PolicyRule {
  return { apiGroups: [group], resources, verbs };
}

/**
 * The controller's Namespace, ServiceAccount, roles and bindings. The rules of both features are part of the main role,
 * so that a repeated `holdfast install` without a feature withdraws them.
 */
export function rbacObjects({ jobHooks = false, agonesSdk = true } = {}): KubernetesObject[] {
  const election = { name: `${NAME}-leader-election`, namespace: NAMESPACE };
  const roleRef = { apiGroup: RBAC_GROUP, kind: 'Role', name: election.name };
  const subjects = [{ kind: 'ServiceAccount', name: NAME, namespace: NAMESPACE }];
  return [
    object('v1', 'Namespace', { name: NAMESPACE }),
    object('v1', 'ServiceAccount', { name: NAME, namespace: NAMESPACE }),
    ...boundRole(NAME, [...RULES, ...(jobHooks ? JOB_HOOK_RULES : []), ...(agonesSdk ? AGONES_SDK_RULES : [])]),
    ...boundRole(`${NAME}-backups`, BACKUP_RULES),
    object(`${RBAC_GROUP}/v1`, 'Role', election, { rules: LEADER_ELECTION_RULES }),
    object(`${RBAC_GROUP}/v1`, 'RoleBinding', election, { roleRef, subjects }),
  ];
}

/**
 * For the eviction webhook's check, the webhooks' reach and the budgets. The role that has these rules owns the budgets.
 * It and the webhooks get an owner, which needs `delete` if the OwnerReferencesPermissionEnforcement admission plugin is on.
 */
export const protectionRules = (owner: 'clusterroles' | 'roles'): PolicyRule[] => [
  { ...rule('', ['pods/eviction'], ['create']), resourceNames: [DOCTOR_PROBE.podName] },
  {
    ...rule('admissionregistration.k8s.io', ['validatingwebhookconfigurations'], ['get', 'patch', 'delete']),
    resourceNames: [NAME],
  },
  // A server's copy of its Secrets. deploy/manifests/controller-policy.ts keeps the controller from all others.
  rule('', ['secrets'], ['create', 'patch']),
  rule('policy', ['poddisruptionbudgets'], ['create']),
  { ...rule('policy', ['poddisruptionbudgets'], ['patch', 'delete']), resourceNames: [IN_USE_BUDGET] },
  { ...rule(RBAC_GROUP, [owner], ['get', 'patch', 'delete']), resourceNames: [PROTECTION_ROLE] },
];

/** To scale the old ReplicaSet of a guarded world to zero, and to wake the new one or a StatefulSet. */
export const GUARD_RULES: PolicyRule[] = [
  rule('apps', ['replicasets'], [...WATCH, 'patch']),
  rule('apps', ['statefulsets'], ['patch']),
];

const onFinalizedKinds = (verbs: string[]): PolicyRule[] =>
  FINALIZED_TYPES.map(({ group, plural }) => rule(group, [plural], verbs));

/** For the task `finalizers`. RBAC cannot limit a patch to one field. */
export const FINALIZER_RULES: PolicyRule[] = [...onFinalizedKinds(['patch']), rule('', ['namespaces'], ['get'])];

/** For the chart's Job that runs `holdfast remove-finalizers`. */
export const UNINSTALL_RULES: PolicyRule[] = [
  ...onFinalizedKinds(['get', 'list', 'patch']),
  rule(COMPUTE_GROUP, [computeDisks.plural, COMPUTE_NODE_BACKUP.plural], ['get', 'list', 'patch']),
  rule('', ['pods'], ['get', 'list', 'patch']),
  { ...rule('coordination.k8s.io', ['leases'], ['list', 'delete']), resourceNames: [PLAYERS_LEASE] },
  { ...rule('admissionregistration.k8s.io', ['validatingwebhookconfigurations'], ['get']), resourceNames: [NAME] },
];

/** A WebSocket upgrade is authorized as `get`, and since Kubernetes 1.35 also as `create`. */
export const EXEC_HOOK_RULES: PolicyRule[] = [rule('', ['pods/exec'], ['get', 'create'])];

/** Permissions for `--exec-hooks`. */
export function execHookObjects(): KubernetesObject[] {
  return boundRole(`${NAME}-exec-hooks`, EXEC_HOOK_RULES);
}

export const HOOK_KIND_VERBS: string[] = ['get', 'patch'];

/** Permissions for the additional kinds that `--hook-kinds` makes available to hooks. */
export function hookKindObjects(kinds: readonly { group: string; plural: string }[]): KubernetesObject[] {
  if (kinds.length === 0) return [];
  return boundRole(
    `${NAME}-hook-kinds`,
    kinds.map(({ group, plural }) => rule(group, [plural], HOOK_KIND_VERBS)),
  );
}

/** A ClusterRole and its binding to a ServiceAccount, by default the controller's. */
export function boundRole(
  name: string,
  rules: PolicyRule[],
  account = { name: NAME, namespace: NAMESPACE },
): KubernetesObject[] {
  const roleRef = { apiGroup: RBAC_GROUP, kind: 'ClusterRole', name };
  const subjects = [{ kind: 'ServiceAccount', ...account }];
  return [
    object(`${RBAC_GROUP}/v1`, 'ClusterRole', { name }, { rules }),
    object(`${RBAC_GROUP}/v1`, 'ClusterRoleBinding', { name }, { roleRef, subjects }),
  ];
}
