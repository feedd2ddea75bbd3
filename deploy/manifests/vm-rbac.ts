/** The permissions and admission policies for virtual machines. They are installed only if VMs are enabled. */

import {
  SYSTEM_NAMESPACE,
  USED_BY_LABEL,
  VM_PRIORITY_CLASS,
  VM_PRIORITY_VALUE,
} from '../../core/compute-node/names.ts';
import { COMPUTE_CLUSTER, COMPUTE_DISK, COMPUTE_GROUP, COMPUTE_NODE } from '../../crds/api.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { agentAccessObjects } from './agents.ts';
import { object, policyObjects } from './objects.ts';
import { AGENT_ACCOUNT_RULES, boundRole, type PolicyRule, rule, WATCH } from './rbac.ts';
import { vmClaimWarningObjects, vmProtectionObjects } from './vm-deletion.ts';
import { vmVolumePolicyObjects } from './vm-volume-policy.ts';

/** The controller's identity in a member cluster: one that runs VMs but no controller. */
const MEMBER_ACCOUNT = { name: 'holdfast-member', namespace: SYSTEM_NAMESPACE };

/** What the controller needs in every cluster that runs VMs. */
const VM_CLUSTER_RULES: PolicyRule[] = [
  rule('', ['pods'], [...WATCH, 'create', 'patch', 'delete']),
  rule('', ['nodes', 'persistentvolumes'], WATCH),
  // To keep a root disk through the deletion of its namespace. See vm-volume-policy.ts.
  rule('', ['persistentvolumes'], ['patch']),
  // To find the default one, and to say why a claim has no volume.
  rule('storage.k8s.io', ['storageclasses'], WATCH),
  rule('', ['secrets'], ['get', 'create', 'delete']),
  rule('', ['persistentvolumeclaims'], [...WATCH, 'create', 'patch', 'delete']),
  rule('policy', ['poddisruptionbudgets'], [...WATCH, 'create', 'patch', 'delete']),
  // The resources of a VM's pod are fitted to them.
  rule('', ['limitranges'], ['list']),
  // A move off a cordoned node borrows the room for its second pod.
  rule('', ['resourcequotas'], ['list']),
  rule('', ['resourcequotas/status'], ['patch']),
  ...AGENT_ACCOUNT_RULES,
  // To name the workloads that a namespace's first VM would lock out.
  rule('apps', ['deployments', 'statefulsets', 'daemonsets'], ['list']),
  rule('batch', ['cronjobs'], ['list']),
  // The UID of this namespace identifies the cluster.
  { ...rule('', ['namespaces'], ['get']), resourceNames: ['kube-system'] },
];

export const VM_CONTROLLER_RULES: PolicyRule[] = [
  // The patch adds and removes the finalizer. The other two are for the moves of kept disks.
  rule(COMPUTE_GROUP, [COMPUTE_NODE.plural], [...WATCH, 'patch', 'create', 'delete']),
  rule(COMPUTE_GROUP, [COMPUTE_CLUSTER.plural], WATCH),
  rule(COMPUTE_GROUP, [`${COMPUTE_NODE.plural}/status`, `${COMPUTE_CLUSTER.plural}/status`], ['update', 'patch']),
  rule(COMPUTE_GROUP, [COMPUTE_DISK.plural], [...WATCH, 'create', 'patch', 'delete']),
  // A disk whose namespace is gone is listed in another one.
  rule('', ['namespaces'], WATCH),
  ...VM_CLUSTER_RULES,
];

const VM_PRIORITY = {
  value: VM_PRIORITY_VALUE,
  preemptionPolicy: 'Never',
  description: 'Keeps other pods from preempting a VM, which cannot move to another node.',
};
/** What every cluster with VMs needs. */
export function vmAgentAccessObjects(): KubernetesObject[] {
  // The node agents and the disk cleanup pods have hostPath volumes.
  const labels = Object.fromEntries(
    ['enforce', 'audit', 'warn'].map((mode) => [`pod-security.kubernetes.io/${mode}`, 'privileged']),
  );
  return [
    ...agentAccessObjects(),
    ...vmVolumePolicyObjects(),
    ...vmClaimPolicyObjects(),
    object('v1', 'Namespace', { name: SYSTEM_NAMESPACE, labels }),
    object('scheduling.k8s.io/v1', 'PriorityClass', { name: VM_PRIORITY_CLASS }, VM_PRIORITY),
  ];
}

export function memberAccountObjects(): KubernetesObject[] {
  const rules = [...VM_CLUSTER_RULES, rule('', ['namespaces'], ['get', 'create'])];
  return [object('v1', 'ServiceAccount', MEMBER_ACCOUNT), ...boundRole(MEMBER_ACCOUNT.name, rules, MEMBER_ACCOUNT)];
}

/** The permissions and policies in the controller's own cluster, which has the ComputeNodes. */
export const vmControllerObjects = (): KubernetesObject[] => [
  ...vmProtectionObjects(),
  ...vmClaimWarningObjects(),
  ...vmAgentAccessObjects(),
  ...boundRole('holdfast-vms', VM_CONTROLLER_RULES),
];

/** The permissions of the controller and the agents in a member cluster. */
export const vmAccessObjects = (): KubernetesObject[] => [...vmAgentAccessObjects(), ...memberAccountObjects()];

/**
 * Refuses to delete a claim that a VM uses. A finalizer would not do: a deletion cannot be undone, and no new pod can
 * mount a terminating claim.
 */
function vmClaimPolicyObjects(): KubernetesObject[] {
  return policyObjects('holdfast-vm-claims', {
    matchConstraints: {
      objectSelector: { matchExpressions: [{ key: USED_BY_LABEL, operator: 'Exists' }] },
      resourceRules: [
        { apiGroups: [''], apiVersions: ['v1'], resources: ['persistentvolumeclaims'], operations: ['DELETE'] },
      ],
    },
    validations: [
      {
        // The deletion of a namespace must be able to finish without the controller.
        expression: 'has(namespaceObject.metadata.deletionTimestamp)',
        message: `This claim is the disk of a VM. Delete the ComputeNode, or remove the claim from its spec.dataDisks and restart it. If the ComputeNode is gone, remove the claim's label ${USED_BY_LABEL}.`,
        reason: 'Forbidden',
      },
    ],
  });
}
