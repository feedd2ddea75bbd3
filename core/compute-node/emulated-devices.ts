/** The devices that a VM has instead of those of virtio. */
import type { Machine } from '../../crds/compute/allocation.ts';
import type { ComputeNodeSpec } from '../../crds/compute/compute-node.ts';

type EmulatedDevices = Pick<Machine, 'diskBus' | 'networkModel'>;

/** For messages. */
export const SATA_GROWS = 'at the next start or restart, because spec.diskBus is SATA';

/** `Virtio` is left out, so that writing the default into a spec is no change of the machine. */
export const emulatedDevicesOf = ({ diskBus, network }: ComputeNodeSpec): EmulatedDevices => ({
  diskBus: diskBus === 'Virtio' ? undefined : diskBus,
  networkModel: network.model === 'Virtio' ? undefined : network.model,
});

/** The spec with the devices that `machine` has, whatever change is pending. */
export const withDevicesOf = (spec: ComputeNodeSpec, { diskBus, networkModel }: EmulatedDevices): ComputeNodeSpec => ({
  ...spec,
  diskBus,
  network: { ...spec.network, model: networkModel },
});
