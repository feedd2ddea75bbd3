/**
 * A zone that leaves its hold catches up with a version that its stage has passed already, so no stage runs for it. Its
 * restart still keeps to the stage's windows and `maxConcurrent`, and waits while the Release is paused or aborted.
 */
import { resolveIntOrPercent } from '../util/int-or-percent.ts';
import { formatRfc3339 } from '../util/timestamps.ts';
import { listUpdating } from './admission.ts';
import type { Draft, StageDraft, Wait } from './draft.ts';
import { listIds } from './text.ts';
import type { Member } from './types.ts';
import { findWindow } from './windows.ts';

/** Returns `wait` with a mention of the zones that stay. */
export function admitReleasedZones(draft: Draft, wait: Wait): Wait {
  if (wait.reason === 'InvalidSpec') return wait;
  const details = draft.stages.flatMap((stage) => {
    const waiting = stage.allMembers.filter(({ hasWaitingZones }) => hasWaitingZones);
    const obstacle = waiting.length > 0 && admitOrExplain(draft, stage, waiting);
    return obstacle ? `The released zones of ${listIds(waiting.map(({ id }) => id))} wait for ${obstacle}` : [];
  });
  return details.length === 0 ? wait : { ...wait, detail: [wait.detail ?? [], details].flat().join('. ') };
}

function admitOrExplain(draft: Draft, stage: StageDraft, waiting: Member[]): string | undefined {
  const { name, windows, maxConcurrent = 1 } = stage.spec;
  if (draft.status.abort) return 'another version';
  if (draft.status.freeze) return 'resume';
  const window = windows && findWindow(windows, draft.nowMs);
  if (window?.isOpen === false) return `the window of stage ${name} at ${formatRfc3339(window.opensAtMs)}`;
  const limit = resolveIntOrPercent(maxConcurrent, stage.members.length, 'up') ?? 1;
  for (const member of waiting.slice(0, Math.max(0, limit - listUpdating(draft, stage).length)))
    draft.orders.push({ member, verb: 'admit', notAfterMs: window?.closesAtMs, isLate: true });
  return undefined;
}
