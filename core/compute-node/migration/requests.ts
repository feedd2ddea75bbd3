/** The power request for a pod, which also carries the messages of a move or a backup. */

import type { Migration } from '../../../crds/compute/migration.ts';
import { copyRequest } from '../backup/active-copy.ts';
import { addressOf, type Instance, type PlacedVm } from '../observation.ts';
import { toPowerRequest } from '../power.ts';
import type { PowerRequest } from '../protocol.ts';
import type { TransferRequest } from '../transfer.ts';
import { isReceiver, isTarget, reportOf } from './peer.ts';
import { isUndecided } from './record.ts';

type Sides = Pick<Instance, 'pod' | 'peer' | 'backups'>;

export function requestFor(vm: PlacedVm, instance: Sides): PowerRequest {
  const { migration, power } = vm.status;
  const copy = copyRequest(vm, instance);
  if (copy !== undefined) return { ...toPowerRequest(power), transfer: copy };
  const { targetInstanceId: id, mode, power: frozen } = migration ?? {};
  if (migration === undefined || id === undefined || mode === undefined || frozen === undefined)
    return toPowerRequest(power);
  if (migration.phase === 'Refused')
    return { ...toPowerRequest(power), transfer: { id, role: 'Source', mode, order: 'TakeBack' } };
  if (!isUndecided(migration)) return toPowerRequest(power);
  return {
    state: isReceiver(instance.pod) ? 'Stopped' : frozen.state,
    sequence: frozen.sequence,
    mode: 'Soft',
    gracePeriodSeconds: vm.spec.terminationGracePeriodSeconds,
    transfer: { id, mode, role: isTarget(vm) ? 'Target' : 'Source', ...relay(vm, instance, migration) },
  };
}

function relay(vm: PlacedVm, { peer }: Sides, { phase }: Migration): Pick<TransferRequest, 'order' | 'peer'> {
  const report = reportOf(vm, peer);
  const address = addressOf(peer?.pod);
  return {
    order: phase === 'Aborting' ? 'Abort' : undefined,
    peer: report && address ? { ...report, progress: undefined, address } : undefined,
  };
}
