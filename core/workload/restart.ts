/** Refuses a request to restart a whole workload, if no pod would restart. */
import { factsOf } from '../reasons.ts';
import { holdfastCommand } from '../rollout/command-text.ts';
import { findRestartHold, type HoldStatus } from '../rollout/restart-hold.ts';

/** A game workload or a Deployment. */
interface Workload {
  kind: string;
  metadata: { namespace?: string; name: string };
  status?: HoldStatus;
}

export function findRestartRefusal(workload: Workload): string | undefined {
  const reason = findRestartHold(workload.status);
  if (reason === undefined) return undefined;
  const name = `${workload.kind.toLowerCase()}/${workload.metadata.name}`;
  const command = (verb: string): string => `\`${holdfastCommand(verb, workload)}\``;
  if (reason === 'RolloutAborted')
    return `The rollout of ${name} was aborted, and its template still has the aborted version, so nothing was restarted. Revert the template or run ${command('rollback')}, and restart then. To ship that version, run ${command('retry')}`;
  const ways = (factsOf(reason).verbs ?? []).map(command).join(' or ');
  return `The rollout of ${name} waits for a decision (${reason}), so nothing was restarted. Run ${ways}, or revert the template, and restart then`;
}
