/** Sums up a VM in one row. */
import { describeSize, describeStepError } from '../../../client/compute-node/fields.ts';
import { describeMovePhase } from '../../../client/compute-node/migration-text.ts';
import { describeCause, printable } from '../../../client/compute-node/status-text.ts';
import { activeMigration } from '../../../core/compute-node/migration/record.ts';
import { RELEASE_LABEL } from '../../../core/well-known-keys.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { VmPhase } from '../../../crds/compute/compute-node-status.ts';
import type { TransferProgress } from '../../../crds/compute/migration.ts';
import type { Row, Status, Tone } from '../../protocol/pages.ts';
import { findSince } from '../badges.ts';

const TONE_BY_PHASE: Partial<Record<VmPhase, Tone>> = {
  Running: 'healthy',
  Stopped: 'idle',
  Terminating: 'idle',
  Failed: 'failed',
  Lost: 'failed',
  Unknown: 'failed',
};

export function toVmRow(vm: ComputeNode): Row {
  const { metadata, status } = vm;
  const percent = percentOf(activeMigration(vm)?.progress);
  return {
    ...{ kind: 'ComputeNode', namespace: metadata.namespace ?? '', name: metadata.name },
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
  const { phase = 'Pending', reason, message, conditions, stepError } = vm.status ?? {};
  const tone = TONE_BY_PHASE[phase] ?? 'progressing';
  const since = findSince(conditions, 'Ready', 'False');
  const cause = describeCause({ reason: reason === phase ? undefined : reason, message });
  if (tone === 'failed') return { tone, label: phase, message: cause, since };
  const move = activeMigration(vm);
  if (move !== undefined)
    return { tone: 'progressing', label: 'Moving', message: describeMovePhase(move), since: move.transitions[0]?.at };
  if (stepError !== undefined)
    return { tone: 'waiting', label: phase, message: printable(`Retrying ${describeStepError(stepError)}`), since };
  return { tone, label: phase, message: cause || `The VM is ${phase.toLowerCase()}`, since };
}
