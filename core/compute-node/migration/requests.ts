/** The power request for a pod, which also carries the messages of a migration or a backup. */

import { copyRequest } from '../backup/active-copy.ts';
import { toPeer } from '../backup/reports.ts';
import { listInClaims } from '../disks/data-disk-kinds.ts';
import type { Instance, PlacedVm } from '../observation.ts';
import { toPowerRequest } from '../power.ts';
import type { PowerRequest } from '../protocol.ts';
import { asksToReboot } from './budgets.ts';
import { deliverablePower } from './disk-only.ts';
import { isReceiver, isTarget, reportOf } from './peer.ts';
import { expectedKey, hasStaleMemory, isLastLiveAttempt, isUndecided } from './record.ts';

type Sides = Pick<Instance, 'pod' | 'agent' | 'peer' | 'backups' | 'budgetBlocker'>;

export function requestFor(vm: PlacedVm, instance: Sides): PowerRequest {
  const { migration, placement } = vm.status;
  const power = deliverablePower(vm);
  const copy = copyRequest(vm, instance);
  if (copy !== undefined) return { ...toPowerRequest(power), ...copy };
  const { targetInstanceId: id, mode, power: frozen } = migration ?? {};
  if (migration === undefined || id === undefined || mode === undefined || frozen === undefined)
    return toPowerRequest(power);
  if (migration.phase === 'Refused') {
    const isMemoryStale = hasStaleMemory(migration, listInClaims(placement.machine).length > 0) || undefined;
    return { ...toPowerRequest(power), transfer: { id, role: 'Source', mode, order: 'TakeBack', isMemoryStale } };
  }
  if (!isUndecided(migration)) return toPowerRequest(power);
  const peer = toPeer(instance.peer, id);
  const { isBeingRemoved, drainDeadline } = instance.peer ?? {};
  return {
    state: isReceiver(instance.pod) || placement.isDiskOnly ? 'Stopped' : frozen.state,
    sequence: frozen.sequence,
    mode: 'Soft',
    gracePeriodSeconds: vm.spec.terminationGracePeriodSeconds,
    transfer: {
      id,
      mode,
      role: isTarget(vm) ? 'Target' : 'Source',
      order: migration.phase === 'Aborting' ? 'Abort' : undefined,
      isLastLiveAttempt: isLastLiveAttempt(migration) || undefined,
      holdsReboot: holdsReboot(vm, instance) || undefined,
      isUrgent: (isTarget(vm) && (isBeingRemoved || drainDeadline !== undefined)) || undefined,
      peer: peer && isTarget(vm) ? { ...peer, targetKey: expectedKey(migration, peer) } : peer,
    },
  };
}

/** The source waits by default, so that it does not go down on an old answer while the controller is away. */
function holdsReboot(vm: PlacedVm, source: Sides): boolean {
  const { migration } = vm.status;
  const isCopying = migration?.phase === 'Preparing' || migration?.phase === 'Copying';
  if (!isCopying || !asksToReboot(migration) || isTarget(vm)) return false;
  return reportOf(vm, source)?.awaitsReboot !== true || source.budgetBlocker !== undefined;
}
