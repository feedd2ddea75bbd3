/** The objects that a VM's pod depends on. None has an owner reference, so the garbage collector cannot delete a disk. */
import { toGuestConfig } from '../../../core/compute-node/definition.ts';
import {
  AGENT_ACCOUNT,
  GUEST_CONFIG_KEY,
  INSTANCE_LABEL,
  instanceName,
  NAME_LABEL,
  PROTECTED_LABEL,
  USER_DATA_KEY,
} from '../../../core/compute-node/names.ts';
import type { PlacedVm } from '../../../core/compute-node/observation.ts';
import type { KubernetesObject, ObjectMeta, Secret } from '../../../crds/kubernetes.ts';

type Manifest = KubernetesObject & Record<string, unknown>;

export function instanceMetadata({ metadata: { namespace, name }, status }: PlacedVm): ObjectMeta {
  const { instanceId } = status.placement;
  return {
    namespace,
    name: instanceName(name, instanceId),
    labels: { [NAME_LABEL]: name, [INSTANCE_LABEL]: instanceId },
  };
}

export function renderSecret(vm: PlacedVm, userData: Buffer | undefined): Secret & Manifest {
  const data = {
    [GUEST_CONFIG_KEY]: Buffer.from(JSON.stringify(toGuestConfig(vm))).toString('base64'),
    ...(userData === undefined ? {} : { [USER_DATA_KEY]: userData.toString('base64') }),
  };
  return { metadata: instanceMetadata(vm), immutable: true, data };
}

/** The claim is larger than the disk, so that a full disk still fits beside the qcow2 and file system metadata. */
export function renderClaim(vm: PlacedVm): Manifest {
  const { sizeGiB = 0, storageClassName } = vm.spec.root;
  const resources = { requests: { storage: `${Math.ceil(sizeGiB * 1.08)}Gi` } };
  return { metadata: instanceMetadata(vm), spec: { accessModes: ['ReadWriteOnce'], storageClassName, resources } };
}

/** Refuses the eviction of a VM unless it is stopped. Readiness cannot decide that: it drops when the agent restarts. */
export function renderDisruptionBudget(vm: PlacedVm): Manifest {
  const metadata = instanceMetadata(vm);
  return {
    metadata,
    spec: { minAvailable: 1, selector: { matchLabels: { ...metadata.labels, [PROTECTED_LABEL]: 'true' } } },
  };
}

export const renderAgentAccount = (namespace: string): Manifest => ({ metadata: { namespace, name: AGENT_ACCOUNT } });

export const renderAgentBinding = (namespace: string): Manifest => ({
  metadata: { namespace, name: AGENT_ACCOUNT },
  roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: AGENT_ACCOUNT },
  subjects: [{ kind: 'ServiceAccount', namespace, name: AGENT_ACCOUNT }],
});
