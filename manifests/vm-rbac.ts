/** The permissions for virtual machines. They are granted only if VMs are enabled. */
import { AGENT_ACCOUNT, SYSTEM_NAMESPACE, VM_PRIORITY_CLASS } from '../core/compute-node/names.ts';
import { COMPUTE_CLUSTER, COMPUTE_DISK, COMPUTE_GROUP, COMPUTE_NODE, COMPUTE_NODE_BACKUP } from '../crds/api.ts';
import type { KubernetesObject } from '../crds/kubernetes.ts';
import { object } from './objects.ts';
import { boundRole, type PolicyRule, RBAC_GROUP, rule, WATCH } from './rbac.ts';
import { vmAgentPolicyObjects } from './vm-agent-policy.ts';
import { vmClaimPolicyObjects } from './vm-claim-policy.ts';

/** The controller's identity in a member cluster: one that runs VMs but no controller. */
const MEMBER_ACCOUNT = { name: 'holdfast-member', namespace: SYSTEM_NAMESPACE };

/** What the controller needs in every cluster that runs VMs. */
const VM_CLUSTER_RULES: PolicyRule[] = [
  rule('', ['pods'], [...WATCH, 'create', 'patch', 'delete']),
  rule('', ['nodes', 'persistentvolumes'], WATCH),
  rule('', ['secrets'], ['get', 'create', 'delete']),
  rule('', ['persistentvolumeclaims'], [...WATCH, 'create', 'patch', 'delete']),
  rule('policy', ['poddisruptionbudgets'], [...WATCH, 'create', 'patch', 'delete']),
  // The resources of a VM's pod are fitted to them.
  rule('', ['limitranges'], ['list']),
  // For the agent's ServiceAccount in the namespace of each VM.
  rule('', ['serviceaccounts'], ['create']),
  rule(RBAC_GROUP, ['rolebindings'], ['create']),
  { ...rule(RBAC_GROUP, ['clusterroles'], ['bind']), resourceNames: [AGENT_ACCOUNT] },
  // The UID of this namespace identifies the cluster.
  { ...rule('', ['namespaces'], ['get']), resourceNames: ['kube-system'] },
];

export const VM_CONTROLLER_RULES: PolicyRule[] = [
  // The patch adds and removes the finalizer.
  rule(COMPUTE_GROUP, [COMPUTE_NODE.plural, COMPUTE_NODE_BACKUP.plural], [...WATCH, 'patch']),
  rule(COMPUTE_GROUP, [COMPUTE_CLUSTER.plural], WATCH),
  rule(
    COMPUTE_GROUP,
    [COMPUTE_NODE, COMPUTE_NODE_BACKUP, COMPUTE_CLUSTER].map(({ plural }) => `${plural}/status`),
    ['update', 'patch'],
  ),
  rule(COMPUTE_GROUP, [COMPUTE_DISK.plural], [...WATCH, 'create', 'patch', 'delete']),
  // A disk whose namespace is gone is listed in another one.
  rule('', ['namespaces'], WATCH),
  ...VM_CLUSTER_RULES,
];

const VM_PRIORITY = {
  value: 100_000_000,
  preemptionPolicy: 'Never',
  description: 'Keeps other pods from preempting a VM, which cannot move to another node.',
};

/** What every cluster with VMs needs. The agents' policy comes first, so that their ClusterRole is never applied without it. */
export function vmAgentAccessObjects(): KubernetesObject[] {
  // The node agents and the disk cleanup pods have hostPath volumes.
  const labels = Object.fromEntries(
    ['enforce', 'audit', 'warn'].map((mode) => [`pod-security.kubernetes.io/${mode}`, 'privileged']),
  );
  return [
    ...vmAgentPolicyObjects(),
    ...vmClaimPolicyObjects(),
    object('v1', 'Namespace', { name: SYSTEM_NAMESPACE, labels }),
    object(`${RBAC_GROUP}/v1`, 'ClusterRole', { name: AGENT_ACCOUNT }, { rules: [rule('', ['pods'], ['patch'])] }),
    object('scheduling.k8s.io/v1', 'PriorityClass', { name: VM_PRIORITY_CLASS }, VM_PRIORITY),
  ];
}

export function memberAccountObjects(): KubernetesObject[] {
  const rules = [...VM_CLUSTER_RULES, rule('', ['namespaces'], ['create'])];
  return [object('v1', 'ServiceAccount', MEMBER_ACCOUNT), ...boundRole(MEMBER_ACCOUNT.name, rules, MEMBER_ACCOUNT)];
}

/** The permissions of the controller and the agents in the controller's own cluster. */
export const vmControllerObjects = (): KubernetesObject[] => [
  ...vmAgentAccessObjects(),
  ...boundRole('holdfast-vms', VM_CONTROLLER_RULES),
];

/** The permissions of the controller and the agents in a member cluster. */
export const vmAccessObjects = (): KubernetesObject[] => [...vmAgentAccessObjects(), ...memberAccountObjects()];
