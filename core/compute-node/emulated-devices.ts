/** The devices that a VM has instead of those of virtio. */

import type { Machine } from '../../crds/compute/allocation.ts';
import type { ComputeNodeSpec } from '../../crds/compute/compute-node.ts';
import { toSpecCards } from './cards.ts';

export type EmulatedDevices = Pick<Machine, 'guestOS' | 'diskBus' | 'networkModel'>;

/** Windows comes with drivers for these. */
const WINDOWS: EmulatedDevices = { guestOS: 'Windows', diskBus: 'SATA', networkModel: 'E1000' };

/** For messages. */
export const SATA_GROWS = 'at the next start or restart, because spec.diskBus is SATA';

/** `Virtio` and `Linux` are left out, so that writing the default into a spec is no change of the machine. */
export function emulatedDevicesOf({ guestOS, diskBus, network }: ComputeNodeSpec): EmulatedDevices {
  const defaults = guestOS === 'Windows' ? WINDOWS : undefined;
  return {
    guestOS: defaults?.guestOS,
    diskBus: diskBus === 'Virtio' ? undefined : (diskBus ?? defaults?.diskBus),
    networkModel: network.model === 'Virtio' ? undefined : (network.model ?? defaults?.networkModel),
  };
}

/** The spec with the devices that `machine` has, whatever change is pending. */
export function withDevicesOf(spec: ComputeNodeSpec, machine: Partial<Machine>): ComputeNodeSpec {
  const { guestOS } = machine;
  const virtio = guestOS === 'Windows' ? 'Virtio' : undefined;
  return {
    ...spec,
    guestOS,
    // A restore validates this spec.
    timeZone: guestOS === 'Windows' ? spec.timeZone : undefined,
    diskBus: machine.diskBus ?? virtio,
    network: { ...spec.network, ...toSpecCards(machine), model: machine.networkModel ?? virtio },
  };
}
