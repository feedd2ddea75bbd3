/** The objects that a VM's pod depends on. None has an owner reference, so the garbage collector cannot delete a disk. */

import { toGuestConfig } from '../../../core/compute-node/definition.ts';
import { rootVolumeClaimMarks } from '../../../core/compute-node/disks/protection.ts';
import { rootRoomGiB, rootVolumeClaimGiB } from '../../../core/compute-node/disks/volume-claim-size.ts';
import {
  GUEST_CONFIG_KEY,
  INSTANCE_LABEL,
  instanceName,
  NAME_LABEL,
  PROTECTED_LABEL,
  USER_DATA_KEY,
} from '../../../core/compute-node/names.ts';
import type { PlacedVm, StoredVm } from '../../../core/compute-node/observation.ts';
import { canonicalJson } from '../../../core/util/canonical-json.ts';
import type { KubernetesObject, ObjectMeta, Secret } from '../../../crds/kubernetes.ts';
import { pickKeptUserData } from './user-data.ts';

type Manifest = KubernetesObject & Record<string, unknown>;

export function instanceMetadata({ metadata: { namespace, name }, status }: StoredVm): ObjectMeta {
  const { instanceId } = status.placement;
  return {
    namespace,
    name: instanceName(name, instanceId),
    labels: { [NAME_LABEL]: name, [INSTANCE_LABEL]: instanceId },
  };
}

export function renderSecret(
  vm: PlacedVm,
  userData: Buffer | undefined,
  password: string | undefined,
  inherited?: Secret['data'],
): Secret & Manifest {
  const data = {
    ...pickKeptUserData(vm, inherited),
    [GUEST_CONFIG_KEY]: Buffer.from(JSON.stringify({ ...toGuestConfig(vm), password })).toString('base64'),
    ...(userData === undefined ? {} : { [USER_DATA_KEY]: userData.toString('base64') }),
  };
  return { metadata: instanceMetadata(vm), immutable: true, data };
}

export const volumeClaimResources = (sizeGiB: number): { requests: { storage: string } } => ({
  requests: { storage: `${sizeGiB}Gi` },
});

export function renderVolumeClaim(vm: PlacedVm): Manifest {
  const { storageClassName } = vm.spec.root;
  const metadata = instanceMetadata(vm);
  const { labels, annotations } = rootVolumeClaimMarks(vm);
  return {
    metadata: { ...metadata, labels: { ...metadata.labels, ...labels }, annotations },
    spec: {
      accessModes: ['ReadWriteOnce'],
      storageClassName,
      resources: volumeClaimResources(rootVolumeClaimGiB(vm, rootRoomGiB(vm))),
    },
  };
}

/** Refuses the eviction of a pod with `PROTECTED_LABEL`. Readiness cannot decide that: it drops when the agent restarts. */
export function renderDisruptionBudget(vm: StoredVm): Manifest {
  const metadata = instanceMetadata(vm);
  return {
    metadata,
    spec: { minAvailable: 1, selector: { matchLabels: { ...metadata.labels, [PROTECTED_LABEL]: 'true' } } },
  };
}

/** Other fields may come from the cluster's admission policies. */
export function isBudgetIntact(vm: StoredVm, stored: { spec?: object } | undefined): boolean {
  const spec = stored?.spec ?? {};
  return canonicalJson({ ...spec, ...(renderDisruptionBudget(vm).spec as object) }) === canonicalJson(spec);
}
