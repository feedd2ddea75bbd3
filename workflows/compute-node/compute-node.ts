/**
 * The workflow of one ComputeNode, from creation to deletion. It runs one step at a time and puts commands in
 * order. All state is in the object's status, so a new run continues where a terminated one stopped. A settled VM has no
 * timer and adds nothing to the history.
 */
import { allHandlersFinished, condition, proxyActivities, workflowInfo } from '@temporalio/workflow';
import type { VmActivities, VmKey, VmProgress } from '../../activities/compute-node/types.ts';
import { quote } from '../../core/audit/text.ts';
import { type Noted, noteDeletion, noteFacts } from '../../core/compute-node/audit/notes.ts';
import { continued, describeVerb, refused } from '../../core/compute-node/audit/sentences.ts';
import { noteCommand } from '../audit/commands.ts';
import { writeNote } from '../audit/notes.ts';
import { displayPhase, runSteps, STEP_OPTIONS } from '../step-loop.ts';
import { type QueuedCommand, receiveCommands } from './handlers.ts';
import { VM_SUMMARIES } from './summaries.ts';

const activities = proxyActivities<VmActivities>(STEP_OPTIONS);

const MAX_RETRY_MS = 300_000;

type Deletion = ReturnType<typeof noteDeletion>;

/** `carried` comes from the run that this one continues. */
export async function computeNode(key: VmKey, carried?: Noted): Promise<VmProgress & Partial<Deletion>> {
  let noted = carried;
  let deletion: Deletion | undefined;
  const takeNotes = ({ phase, facts }: VmProgress): void => {
    if (facts !== undefined) {
      const next = noteFacts(noted, facts);
      [noted, deletion] = [next.noted, undefined];
      for (const note of next.notes) writeNote(note);
    } else if (phase === 'Deleted' && deletion === undefined) {
      [noted, deletion] = [undefined, noteDeletion(noted)];
      writeNote(deletion.summary);
    }
  };
  const { continuedFromExecutionRunId: earlierRun } = workflowInfo();
  if (earlierRun !== undefined) writeNote(continued(earlierRun, carried?.facts));
  const result = await runSteps<VmProgress>(key, {
    async run(step) {
      const name = step ?? 'syncVm';
      const progress = await activities[name].executeWithOptions({ summary: VM_SUMMARIES[name] }, [key]);
      takeNotes(progress);
      return progress;
    },
    display,
    isDone: ({ phase }) => phase === 'Deleted',
    maxRetryMs: MAX_RETRY_MS,
    carry: () => noted,
    openCommandQueue() {
      const queue = receiveCommands();
      return { hasPending: () => queue.length > 0, drain: () => recordCommands(key, queue) };
    },
  });
  return { ...result, ...deletion };
}

async function recordCommands(key: VmKey, queue: QueuedCommand[]): Promise<void> {
  for (let next = queue.shift(); next !== undefined; next = queue.shift()) {
    const { command, sent } = next;
    const verb = typeof command === 'string' ? `invalid signal ${quote(sent.verb, 64)}` : command.name;
    const summary = `Check and store the command: ${verb}`;
    const result = await activities.recordVmCommand.executeWithOptions({ summary }, [key, command]);
    // Before the response, because a Command that is marked as rejected no longer proves its sender.
    await noteCommand(sent, typeof command === 'string' ? verb : describeVerb(command));
    if (!result.accepted) writeNote(refused(verb, result.message));
    next.resolve(result);
    await condition(() => queue.length > 0 || allHandlersFinished());
  }
}

function display(progress: VmProgress): void {
  const { location, migration } = progress;
  const reason = migration?.reason === undefined ? '' : ` ${quote(migration.reason)}`;
  const move = migration && `· move ${migration.sequence}: ${migration.phases.at(-1)}${reason}`;
  displayPhase(progress, location && `on ${quote(location)}`, move);
}
