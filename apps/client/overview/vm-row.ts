/** Sums up a VM in one row. */

import { GUEST_NOT_READY } from '../../../core/compute-node/guest-readiness.ts';
import { activeMigration } from '../../../core/compute-node/migration/record.ts';
import { printable } from '../../../core/util/printable.ts';
import { RELEASE_LABEL } from '../../../core/well-known-keys.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { VmPhase } from '../../../crds/compute/compute-node-status.ts';
import type { TransferProgress } from '../../../crds/compute/migration.ts';
import { describeSize, describeStepError } from '../compute-node/fields.ts';
import { describeMigrationPhase } from '../compute-node/migration-text.ts';
import { describeCause } from '../compute-node/status-text.ts';
import type { Row, Status, Tone } from './types.ts';
import { findSince, readVerdict } from './verdict.ts';

const TONE_BY_PHASE: Partial<Record<VmPhase, Tone>> = {
  Running: 'healthy',
  Stopped: 'idle',
  Terminating: 'idle',
};

export function toVmRow(vm: ComputeNode): Row {
  const { metadata, status } = vm;
  const percent = percentOf(activeMigration(vm)?.progress);
  return {
    ...{ kind: 'ComputeNode', namespace: metadata.namespace ?? '', name: metadata.name, labels: metadata.labels },
    status: toStatus(vm),
    position: status?.placement && printable(`Node ${status.placement.node}`),
    progress: percent === undefined ? undefined : { done: percent, total: 100, unit: '%' },
    detail: describeSize(vm),
    release: metadata.labels?.[RELEASE_LABEL],
  };
}

export const percentOf = (progress: TransferProgress | undefined): number | undefined =>
  progress?.diskTotalBytes ? Math.floor((100 * progress.diskBytes) / progress.diskTotalBytes) : undefined;

function toStatus(vm: ComputeNode): Status {
  const { phase = 'Pending', reason = phase, message, conditions, stepError } = vm.status ?? {};
  const since = findSince(conditions, 'Ready', 'False');
  const cause = describeCause({ reason: reason === phase ? undefined : reason, message });
  const verdict = readVerdict(conditions);
  if (verdict !== undefined) return { ...verdict, since: verdict.since ?? since };
  const migration = activeMigration(vm);
  if (migration !== undefined)
    return {
      tone: 'progressing',
      label: 'Moving',
      message: describeMigrationPhase(migration),
      since: migration.transitions[0]?.at,
    };
  if (stepError !== undefined)
    return { tone: 'progressing', label: phase, message: printable(`Retrying ${describeStepError(stepError)}`), since };
  if (reason === GUEST_NOT_READY) return { tone: 'progressing', label: 'Not ready', message: cause, since };
  const tone = TONE_BY_PHASE[phase] ?? 'progressing';
  return { tone, label: phase, message: cause || `The VM is ${phase.toLowerCase()}`, since };
}
