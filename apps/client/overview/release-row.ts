/** Sums up a Release in one row. */

import { NOT_OBSERVED } from '../../../core/outcome/outcome.ts';
import { printable } from '../../../core/util/printable.ts';
import type { Release } from '../../../crds/release/release.ts';
import type { ReleaseStatus, StageStatus } from '../../../crds/release/status.ts';
import { judgeRelease, type ReleaseOutcome } from '../release/outcome.ts';
import type { Badge, Row } from './types.ts';
import { findSince, readVerdict } from './verdict.ts';

const WAITS: Readonly<Record<string, Badge>> = {
  [NOT_OBSERVED.reason]: { tone: 'progressing', label: 'Pending' },
  WaitingForWindow: { tone: 'queued', label: 'Window closed' },
  PausedByStage: { tone: 'progressing', label: 'Timed pause' },
  WaitingForMatches: { tone: 'progressing', label: 'Waiting for matches' },
  RunningHook: { tone: 'progressing', label: 'Running hook' },
};

const findCurrentStatus = ({ status }: Release): StageStatus | undefined =>
  status?.stages?.find(({ name }) => name === status.currentStage);

export function toReleaseRow(release: Release): Row {
  const { metadata, spec, status = {} } = release;
  const outcome = judgeRelease(release);
  const stage = findCurrentStatus(release);
  const waitSince = ['Blocked', 'Paused'].flatMap((type) => findSince(status.conditions, type, 'True') ?? []);
  const ends: Record<string, string | undefined> = {
    PausedByStage: stage?.pauseEndTime,
    WaitingForWindow: stage?.nextWindowTime,
  };
  // Until the spec is observed, the verdict is about an earlier one.
  const verdict = outcome.reason === NOT_OBSERVED.reason ? undefined : readVerdict(status.conditions);
  return {
    ...{ kind: 'Release', namespace: metadata.namespace ?? '', name: metadata.name, labels: metadata.labels },
    status: verdict ?? {
      ...describeWait(outcome, status),
      message: printable(outcome.message),
      since: outcome.state === 'completed' ? undefined : (waitSince[0] ?? stage?.startTime ?? status.startTime),
      until: ends[outcome.reason],
    },
    // A freeze outlasts its version, and a failure hides it.
    position: stage ? `Stage ${stage.name}${status.freeze ? ', frozen' : ''}` : status.freeze && 'Frozen',
    progress: outcome.counts && { done: outcome.counts.updated, total: outcome.counts.members, unit: 'updated' },
    detail: `Version ${printable(spec.version)}`,
  };
}

function describeWait({ state, reason }: ReleaseOutcome, { phase, rollback }: ReleaseStatus): Badge {
  if (state === 'completed') return { tone: 'healthy', label: 'Completed' };
  const label = phase === 'Blocked' ? 'Blocked' : rollback ? 'Rolling back' : 'Updating';
  return WAITS[reason] ?? { tone: 'progressing', label };
}
