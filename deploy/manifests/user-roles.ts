/** The ClusterRoles for users. docs/security.md gives the reasons for what they leave out. */
import { VM_COMMANDS } from '../../core/compute-node/commands.ts';
import { ROLLOUT_COMMANDS } from '../../core/rollout/types.ts';
import {
  API_GROUP,
  CLAIM_VERB,
  COMMAND,
  COMPUTE_BACKUP_REPOSITORY,
  COMPUTE_BACKUP_SCHEDULE,
  COMPUTE_DISK,
  COMPUTE_GROUP,
  COMPUTE_NODE,
  COMPUTE_NODE_BACKUP,
  HOLDFAST_GROUP,
  HOOK_RUN,
  HOOK_TEMPLATE,
  IMAGE_LOADER,
  LEASE_NAME,
  NOTIFIER,
  PLAYER_GUARD,
  PLAYERS_LEASE,
  RELEASE,
  RELEASE_MEMBER_ROLE,
  SIDECAR_VERB,
} from '../../crds/api.ts';
import { MEMBER_VERBS } from '../../crds/command.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { CONNECT_VERB } from '../../crds/release/constants.ts';
import { object } from './objects.ts';
import {
  BACKUP_KINDS,
  type PolicyRule,
  RBAC_GROUP,
  RELEASE_MEMBER_RULES,
  RELEASE_SURVEY_RULES,
  rule,
  WATCH,
  WORKLOADS,
} from './rbac.ts';

const WRITE = ['create', 'update', 'patch', 'delete', 'deletecollection'];
const HOOKS = [HOOK_TEMPLATE.plural, HOOK_RUN.plural];
const SCALES = WORKLOADS.map((plural) => `${plural}/scale`);

const VIEW_RULES: PolicyRule[] = [
  rule(API_GROUP, [...WORKLOADS, ...HOOKS, IMAGE_LOADER.plural], WATCH),
  rule(API_GROUP, SCALES, ['get']),
  rule(
    COMPUTE_GROUP,
    [
      COMPUTE_NODE.plural,
      COMPUTE_DISK.plural,
      COMPUTE_NODE_BACKUP.plural,
      COMPUTE_BACKUP_REPOSITORY.plural,
      COMPUTE_BACKUP_SCHEDULE.plural,
    ],
    WATCH,
  ),
  rule(HOLDFAST_GROUP, [COMMAND.plural, RELEASE.plural, NOTIFIER.plural, PLAYER_GUARD.plural], WATCH),
  { ...rule('coordination.k8s.io', ['leases'], ['list']), resourceNames: [PLAYERS_LEASE] },
];

const RESTART_RULES: PolicyRule[] = [
  // Commands record who did what, so their senders can neither change nor delete them.
  rule(HOLDFAST_GROUP, [COMMAND.plural], ['create']),
  rule(API_GROUP, [...WORKLOADS], ['restart']),
  rule(HOLDFAST_GROUP, [PLAYER_GUARD.plural], ['restart']),
];

/** Unlike `view`, it reads no ConfigMap and no log. */
const MODERATOR_RULES: PolicyRule[] = [
  ...VIEW_RULES,
  ...RESTART_RULES,
  rule('', ['pods', 'events', 'persistentvolumeclaims'], WATCH),
  rule('apps', ['controllerrevisions', 'deployments', 'replicasets', 'statefulsets'], WATCH),
];

const EDIT_RULES: PolicyRule[] = [
  ...RESTART_RULES,
  rule(API_GROUP, [...WORKLOADS, IMAGE_LOADER.plural], WRITE),
  rule(API_GROUP, SCALES, ['update', 'patch']),
  rule(HOLDFAST_GROUP, [PLAYER_GUARD.plural], WRITE),
  rule(HOLDFAST_GROUP, [RELEASE.plural], [...WRITE, ...ROLLOUT_COMMANDS]),
  // Without the member verbs, a user could neither write a Release nor bind the role for one in another cluster.
  rule(API_GROUP, [...WORKLOADS], [...ROLLOUT_COMMANDS, ...MEMBER_VERBS]),
  rule('apps', ['deployments'], [...ROLLOUT_COMMANDS, ...MEMBER_VERBS]),
  rule(COMPUTE_GROUP, [COMPUTE_NODE.plural], [...VM_COMMANDS]),
  // A RoleBinding grants this for its own namespace.
  rule('', ['namespaces'], ['audit']),
];

/** Kubernetes lets a user bind `holdfast-claimant` or `holdfast-agones-sdk` only if the user has all of its verbs. */
const ADMIN_RULES: PolicyRule[] = [rule('', ['pods'], [CLAIM_VERB, SIDECAR_VERB])];

/** Hooks, Notifiers and a Release's clusters all choose where the controller sends requests. */
const HOOK_AUTHOR_RULES: PolicyRule[] = [
  rule(API_GROUP, HOOKS, [...WATCH, ...WRITE]),
  rule(HOLDFAST_GROUP, [NOTIFIER.plural], [...WATCH, ...WRITE]),
  rule(HOLDFAST_GROUP, [RELEASE.plural], [CONNECT_VERB]),
];

function clusterRole(name: string, rules: PolicyRule[], aggregatesTo: string[]): KubernetesObject {
  const labels = Object.fromEntries(aggregatesTo.map((role) => [`${RBAC_GROUP}/aggregate-to-${role}`, 'true']));
  return object(`${RBAC_GROUP}/v1`, 'ClusterRole', { name, ...(aggregatesTo.length > 0 && { labels }) }, { rules });
}

export const LEASE_READER = 'holdfast-lease-reader';
const LEASE_READER_RULES = [{ ...rule('coordination.k8s.io', ['leases'], ['list']), resourceNames: [LEASE_NAME] }];

/**
 * The Lease tells whether statuses are up to date. A RoleBinding in the user's own namespace cannot grant it. Some
 * clusters forbid bindings to this group, so Holdfast must also install without it.
 */
export const leaseReaderBinding = (): KubernetesObject =>
  object(
    `${RBAC_GROUP}/v1`,
    'ClusterRoleBinding',
    { name: LEASE_READER },
    {
      roleRef: { apiGroup: RBAC_GROUP, kind: 'ClusterRole', name: LEASE_READER },
      subjects: [{ apiGroup: RBAC_GROUP, kind: 'Group', name: 'system:authenticated' }],
    },
  );

export const userRoleObjects = (): KubernetesObject[] => [
  clusterRole('holdfast-view', VIEW_RULES, ['view', 'edit', 'admin']),
  clusterRole('holdfast-edit', EDIT_RULES, ['edit', 'admin']),
  clusterRole('holdfast-admin', ADMIN_RULES, ['admin']),
  clusterRole('holdfast-moderator', MODERATOR_RULES, []),
  clusterRole('holdfast-hook-author', HOOK_AUTHOR_RULES, []),
  clusterRole('holdfast-backup-author', [rule(COMPUTE_GROUP, BACKUP_KINDS, [...WATCH, ...WRITE])], []),
  clusterRole(LEASE_READER, LEASE_READER_RULES, []),
];

/** For the account of a Release in another cluster. It is unbound, so it is installed even without the user roles. */
export const releaseMemberRole = (): KubernetesObject =>
  clusterRole(RELEASE_MEMBER_ROLE, [...RELEASE_MEMBER_RULES, ...RELEASE_SURVEY_RULES], []);

/** For Prometheus. It is installed even without the user roles, because the chart's ServiceMonitor needs it. */
export const metricsReaderRole = (): KubernetesObject =>
  object(
    `${RBAC_GROUP}/v1`,
    'ClusterRole',
    { name: 'holdfast-metrics-reader' },
    { rules: [{ nonResourceURLs: ['/metrics'], verbs: ['get'] }] },
  );
