/** How a migration shows in the phase and the conditions of its VM. */

import type { VmPhase } from '../../../crds/compute/compute-node-status.ts';
import type { MigrationMode } from '../../../crds/compute/migration.ts';
import type { Condition } from '../../../crds/kubernetes.ts';
import type { Cause } from '../../cause.ts';
import { findOutdatedAgent } from '../agent-protocol.ts';
import type { Instance, PlacedVm } from '../observation.ts';
import { findLiveBlocker, findMigrationBlocker } from './eligibility.ts';
import { isReceiver, isReplacingReceiver, reportOf } from './peer.ts';
import { activeMigration, isUndecided, MIGRATION_IN_DOUBT } from './record.ts';

const HANDOVER_PHASES: Record<MigrationMode, VmPhase> = { Live: 'Running', Restart: 'Restarting', Stopped: 'Stopped' };

/** During the handover neither agent speaks for the guest. Undefined at any other time. */
export function summarizeHandover(vm: PlacedVm, instance: Instance): ({ phase: VmPhase } & Partial<Cause>) | undefined {
  const migration = activeMigration(vm);
  if (migration?.mode === undefined) return undefined;
  const { reason, message, mode, phase } = migration;
  if (reason === MIGRATION_IN_DOUBT) return { phase: 'Unknown', reason, message };
  const state = reportOf(vm, instance)?.state;
  const isLeaving = isUndecided(migration) && (state === 'switching' || state === 'yielded' || state === 'accepted');
  const isArriving = phase === 'Accepted' && state !== undefined && state !== 'accepted';
  const awaitsFullPod = isReplacingReceiver(vm) && (instance.pod === undefined || isReceiver(instance.pod));
  return isLeaving || isArriving || awaitsFullPod ? { phase: HANDOVER_PHASES[mode] } : undefined;
}

export function liveMigratable(vm: PlacedVm, instance: Instance): Condition {
  const blocker = findMigrationBlocker(vm) ?? findOutdatedAgent(vm, instance) ?? findLiveBlocker(vm, instance);
  const type = 'LiveMigratable';
  return blocker === undefined
    ? { type, status: 'True', reason: type }
    : { type, status: 'False', reason: blocker.reason, message: blocker.message };
}
