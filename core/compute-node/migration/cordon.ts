/** Migrates a VM off a cordoned node. Its budget holds up `kubectl drain` meanwhile, so no webhook is needed. */
import type { Migration } from '../../../crds/compute/migration.ts';
import { isTerminating } from '../../pods/predicates.ts';
import type { Cause, Instance, PlacedVm } from '../observation.ts';
import { cordonPolicyOf, findLiveBlocker, findMigrationBlocker } from './eligibility.ts';
import { explainStuckPeer } from './peer.ts';
import { ABORTED, activeMigration, beginMigration, msInPhase } from './record.ts';

const MAX_FAILURES = 3;
const RETRY_DELAY_MS = 10_000;

const STAYS: Cause = {
  reason: 'PolicyStay',
  message: 'spec.migration.onCordon is Stay. Change it, or run holdfast vm migrate',
};

export const mustLeave = (vm: PlacedVm, instance: Instance): boolean =>
  instance.isCordoned === true &&
  cordonPolicyOf(vm, instance) !== 'Stay' &&
  !isTerminating(vm) &&
  vm.status.placement.state === 'Bound';

/** Returns `status.migration`, with a new migration if one is due. */
export function followCordon(vm: PlacedVm, instance: Instance, nowMs: number): Migration | undefined {
  const { migration: last, placement } = vm.status;
  if (!instance.isCordoned) return last && { ...last, failures: undefined };
  const mayRestart = cordonPolicyOf(vm, instance) === 'LiveOrRestart';
  const fallback = (last?.failures ?? 0) < MAX_FAILURES ? 'LiveOrRestart' : 'Restart';
  const strategy = mayRestart ? fallback : 'Live';
  // A migration can wait for long, and its owner may allow or forbid a reboot meanwhile.
  if (last?.phase === 'Pending' && last.cause === 'Cordon') return { ...last, strategy };
  if (activeMigration(vm) !== undefined || !mustLeave(vm, instance) || findRefusal(vm, instance)) return last;
  if (last?.failures !== undefined && msInPhase(last, nowMs) < RETRY_DELAY_MS) return last;
  return beginMigration(last, { cause: 'Cordon', strategy, sourceNode: placement.node }, nowMs);
}

function findRefusal(vm: PlacedVm, instance: Instance): Cause | undefined {
  if (cordonPolicyOf(vm, instance) === 'Stay') return STAYS;
  const { migration: last, power } = vm.status;
  const isOff = power.state === 'Stopped' || instance.agent?.state === 'stopped';
  const mayRestart = cordonPolicyOf(vm, instance) === 'LiveOrRestart';
  const blocker = findMigrationBlocker(vm) ?? (isOff || mayRestart ? undefined : findLiveBlocker(vm, instance));
  if (blocker !== undefined || last?.failures === undefined) return blocker;
  const advice = `Run holdfast vm migrate${instance.isBeingRemoved ? '' : ', or uncordon the node and drain it again'}`;
  if (last.reason === ABORTED) return { reason: ABORTED, message: `The migration was aborted. ${advice}` };
  if (last.failures < MAX_FAILURES || (mayRestart && last.mode === 'Live')) return undefined;
  return { reason: 'TooManyFailures', message: `${last.failures} moves have failed. ${advice}. ${last.message}` };
}

/** Why a VM that should leave its node is not doing so. */
export function explainBlockedDrain(vm: PlacedVm, instance: Instance): Cause | undefined {
  const isAtRisk = instance.isBeingRemoved && !isTerminating(vm) && vm.status.placement.state === 'Bound';
  if (!isAtRisk && !mustLeave(vm, instance)) return undefined;
  const { phase, reason, message = '' } = activeMigration(vm) ?? {};
  const waiting = phase === 'Pending' && reason !== undefined ? { reason, message } : explainStuckPeer(vm, instance);
  const cause = phase === undefined ? findRefusal(vm, instance) : waiting;
  return cause && { ...cause, message: `The VM cannot leave node ${vm.status.placement.node}. ${cause.message}` };
}
