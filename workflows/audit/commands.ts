/** Notes who sent a command. */
import { currentUpdateInfo, proxyLocalActivities, workflowInfo } from '@temporalio/workflow';
import type { SenderActivities } from '../../activities/commands/verify-sender.ts';
import { describeCommand, type SentCommand, toSentCommand, type Verification } from '../../core/audit/sender.ts';
import { LOCAL_ACTIVITY_OPTIONS, runLocalFirst } from '../local-activity.ts';
import { writeNote } from './notes.ts';

const { verifySender } = proxyLocalActivities<SenderActivities>(LOCAL_ACTIVITY_OPTIONS);

/** Call it in the handler of the signal or update. */
export const receiveCommand = (verb: string, payload: unknown): SentCommand =>
  toSentCommand(verb, payload, currentUpdateInfo()?.id);

/** Takes a string as the reason. */
export const toReason = (payload: unknown): unknown => (typeof payload === 'string' ? { reason: payload } : payload);

/**
 * Call it from the workflow's main loop, after the command has taken effect, because it may wait for the API server.
 * See `describeCommand` for `what`.
 */
export async function noteCommand(sent: SentCommand, what?: string): Promise<void> {
  writeNote(describeCommand(sent, await verify(sent), what));
}

async function verify(sent: SentCommand): Promise<Verification> {
  if (sent.updateId === undefined || sent.by === undefined) return 'no';
  const { workflowId, runId } = workflowInfo();
  return await runLocalFirst<Verification>(
    async () => ((await verifySender({ ...sent, workflowId, runId })) ? 'yes' : 'no'),
    () => Promise.resolve('unknown'),
  );
}
