/** Sums up a VM in one row. */
import { describeSize, describeStepError } from '../../../client/compute-node/fields.ts';
import { describeMigrationPhase } from '../../../client/compute-node/migration-text.ts';
import { describeCause, printable } from '../../../client/compute-node/status-text.ts';
import { activeMigration } from '../../../core/compute-node/migration/record.ts';
import { RELEASE_LABEL } from '../../../core/well-known-keys.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { VmPhase } from '../../../crds/compute/compute-node-status.ts';
import type { TransferProgress } from '../../../crds/compute/migration.ts';
import type { Row, Status, Tone } from '../../protocol/pages.ts';
import { findSince, toWords } from '../badges.ts';

const TONE_BY_PHASE: Partial<Record<VmPhase, Tone>> = {
  Running: 'healthy',
  Stopped: 'idle',
  Terminating: 'idle',
  Failed: 'failed',
  Lost: 'failed',
  Unknown: 'failed',
};

/** Conditions that last until someone acts. */
const ALERTS: readonly string[] = ['DiskAtRisk', 'DrainBlocked', 'ChangeBlocked', 'DuplicatePod'];
/** Reasons of `Ready` that are normal for a short time. A download, in contrast, may take long. */
const OBSTACLES: readonly string[] = [
  'WaitingForController',
  'Unschedulable',
  'NodeAgentNotReady',
  'NetworkNotReady',
  'PodFailed',
  'GuestNotReady',
  'DeletionBlocked',
];
const STUCK_AFTER_MS = 300_000;

export function toVmRow(vm: ComputeNode, nowMs: number): Row {
  const { metadata, status } = vm;
  const percent = percentOf(activeMigration(vm)?.progress);
  return {
    ...{ kind: 'ComputeNode', namespace: metadata.namespace ?? '', name: metadata.name },
    status: toStatus(vm, nowMs),
    position: status?.placement && printable(`Node ${status.placement.node}`),
    progress: percent === undefined ? undefined : { done: percent, total: 100, unit: '%' },
    detail: describeSize(vm),
    release: metadata.labels?.[RELEASE_LABEL],
  };
}

export const percentOf = (progress: TransferProgress | undefined): number | undefined =>
  progress?.diskTotalBytes ? Math.floor((100 * progress.diskBytes) / progress.diskTotalBytes) : undefined;

function toStatus(vm: ComputeNode, nowMs: number): Status {
  const { phase = 'Pending', reason, message, conditions, stepError } = vm.status ?? {};
  const tone = TONE_BY_PHASE[phase] ?? 'progressing';
  const since = findSince(conditions, 'Ready', 'False');
  const cause = describeCause({ reason: reason === phase ? undefined : reason, message });
  if (tone === 'failed') return { tone, label: phase, message: cause, since };
  const migration = activeMigration(vm);
  if (migration !== undefined)
    return {
      tone: 'progressing',
      label: 'Moving',
      message: describeMigrationPhase(migration),
      since: migration.transitions[0]?.at,
    };
  if (stepError !== undefined)
    return { tone: 'waiting', label: phase, message: printable(`Retrying ${describeStepError(stepError)}`), since };
  const alert = conditions?.find(({ type, status }) => status === 'True' && ALERTS.includes(type));
  if (alert !== undefined)
    return {
      tone: 'waiting',
      label: toWords(alert.type),
      message: describeCause(alert),
      since: alert.lastTransitionTime ?? undefined,
    };
  const notReady = conditions?.find((each) => each.type === 'Ready' && OBSTACLES.includes(each.reason ?? ''));
  if (notReady === undefined)
    return { tone, label: phase, message: cause || `The VM is ${phase.toLowerCase()}`, since };
  const isStuck = nowMs - Date.parse(since ?? '') >= STUCK_AFTER_MS;
  const label = phase === 'Running' ? 'Not ready' : phase;
  return { tone: isStuck ? 'waiting' : 'progressing', label, message: describeCause(notReady), since };
}
