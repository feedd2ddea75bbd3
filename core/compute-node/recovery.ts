/** When a pod that has ended or is lost gets replaced. */
import type { Pod } from '../../crds/kubernetes.ts';
import { isReplacingReceiver } from './migration/peer.ts';
import { activeMigration, isReattaching } from './migration/record.ts';
import type { Vm } from './observation.ts';

/** A pod that has ended is kept until this age, so that a kubelet that rejects every pod causes no hot loop. */
const MIN_POD_AGE_MS = 20_000;

export const isTooYoungToReplace = ({ metadata }: Pod, nowMs: number): boolean =>
  nowMs - Date.parse(metadata.creationTimestamp ?? '') < MIN_POD_AGE_MS;

/** With recovery policy Manual, a lost pod is replaced only for a request that it never saw. */
export function awaitsRecovery(vm: Vm): boolean {
  const { bootCount, power } = vm.status;
  const isNeededForMigration =
    isReplacingReceiver(vm) || isReattaching(vm) || (activeMigration(vm) !== undefined && power.state === 'Stopped');
  return (
    vm.spec.recoveryPolicy === 'Manual' &&
    bootCount > 0 &&
    power.observedSequence === power.sequence &&
    !isNeededForMigration
  );
}
