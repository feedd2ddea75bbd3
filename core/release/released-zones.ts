/**
 * A zone that leaves its hold catches up with a version that its stage has passed already, so no stage runs for it. Its
 * restart still keeps to the stage's windows, `maxConcurrent` and `maxFailed`, and waits while the Release is paused,
 * halted or aborted.
 */
import { formatRfc3339 } from '../util/timestamps.ts';
import { listUpdating, resolveMaxConcurrent } from './admission.ts';
import type { Draft, StageDraft, Wait } from './draft.ts';
import { listRetriable, resolveMaxFailed } from './failures.ts';
import { PHASE_BY_REASON } from './reasons.ts';
import { listIds } from './text.ts';
import type { Member } from './types.ts';
import { findWindow } from './windows.ts';

/** Returns `wait` with a mention of the zones that stay. */
export function admitReleasedZones(draft: Draft, wait: Wait): Wait {
  if (wait.reason === 'InvalidSpec') return wait;
  const details = draft.stages.flatMap((stage) => {
    const waiting = stage.allMembers.filter(({ hasWaitingZones }) => hasWaitingZones);
    const obstacle = waiting.length > 0 && admitOrExplain(draft, stage, waiting, wait);
    return obstacle ? `The released zones of ${listIds(waiting.map(({ id }) => id))} wait for ${obstacle}` : [];
  });
  return details.length === 0 ? wait : { ...wait, detail: [wait.detail ?? [], details].flat().join('. ') };
}

function admitOrExplain(draft: Draft, stage: StageDraft, waiting: Member[], wait: Wait): string | undefined {
  const { name, windows } = stage.spec;
  if (draft.status.abort) return 'another version';
  if (draft.status.freeze) return 'resume';
  if (PHASE_BY_REASON[wait.reason] === 'Halted') return 'the end of the halt';
  const failed = listRetriable(draft, stage.members);
  if (failed.length > resolveMaxFailed(stage)) return `the recovery of ${listIds(failed.map(({ id }) => id))}`;
  const window = windows && findWindow(windows, draft.nowMs);
  if (window?.isOpen === false) return `the window of stage ${name} at ${formatRfc3339(window.opensAtMs)}`;
  const free = resolveMaxConcurrent(draft, stage) - listUpdating(draft, stage).length;
  for (const member of waiting.slice(0, Math.max(0, free)))
    draft.orders.push({ member, verb: 'admit', notAfterMs: window?.closesAtMs, isLate: true });
  return undefined;
}
