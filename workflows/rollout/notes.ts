/** Writes the notes that core/rollout has queued. */

import { proxyLocalActivities } from '@temporalio/workflow';
import type { NewPodsActivities } from '../../activities/deployment/types.ts';
import { describePods } from '../../core/rollout/notes.ts';
import type { PendingNote } from '../../core/rollout/state.ts';
import { targetOf } from '../../core/rollout/target.ts';
import { noteCommand } from '../audit/commands.ts';
import { writeNote } from '../audit/notes.ts';
import { LOCAL_ACTIVITY_OPTIONS, runLocalFirst } from '../local-activity.ts';
import type { RolloutContext } from './context.ts';
import type { RolloutArgs } from './start.ts';

const { listNewPods } = proxyLocalActivities<NewPodsActivities>(LOCAL_ACTIVITY_OPTIONS);

export async function writeNotes(context: RolloutContext, args: RolloutArgs): Promise<void> {
  const { notes = [], ...state } = context.state;
  context.state = state;
  for (const note of notes) await write(context, args, note);
}

async function write(context: RolloutContext, { key, uid }: RolloutArgs, note: PendingNote): Promise<void> {
  if ('text' in note) return writeNote(note.text);
  if ('pods' in note) return writeNote(describePods(context.state, note.pods));
  if ('command' in note) return await noteCommand(note.command, note.what);
  // Creation times are whole seconds.
  const since = context.state.podCursor ?? { atMs: Math.floor(context.state.startedAtMs / 1000) * 1000, names: [] };
  const workloadUid = targetOf(context.state).reportsPods ? uid : undefined;
  const found = await runLocalFirst(
    () => listNewPods({ namespace: key.namespace, ...note.newPods, since, workloadUid }),
    () => Promise.resolve(undefined),
  );
  if (found === undefined) return writeNote(`the pods of ${note.newPods.revision} could not be listed`);
  context.state = { ...context.state, podCursor: found.cursor };
  if (found.pods.count > 0) writeNote(describePods(context.state, found.pods));
  for (const image of found.cursor.images?.slice(since.images?.length) ?? [])
    writeNote(`pods of ${note.newPods.revision} ran ${image}`);
}
