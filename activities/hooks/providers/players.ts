/** The `players` provider: counts the people on the hook's pod, as `spec.players` of its workload says. */

import { describePlayers } from '../../../core/game-stop/last-check.ts';
import { WAIT_NAME } from '../../../core/hooks/names.ts';
import { hasWaitedTooLong, waitEndOf } from '../../../core/players/deadline.ts';
import { UNKNOWN_COUNT } from '../../../core/players/wait.ts';
import { pods } from '../../../kubernetes/resource-types.ts';
import { askServer } from '../../players/ask-server.ts';
import { labelIfOccupied } from '../../players/count.ts';
import { findOwner, readCachedPod, resolveTarget } from './target.ts';
import { type MeasureProvider, ProviderError } from './types.ts';

const FIELD = 'provider.players';

export const measurePlayers: MeasureProvider<object> = async (_provider, context) => {
  const target = resolveTarget(context, pods, FIELD);
  const pod = await readCachedPod(context, target);
  const workload = await findOwner(context, target, pod);
  if (workload?.spec.players === undefined) {
    // The wait was started for a field that has since been removed.
    if (workload !== undefined && context.metricName === WAIT_NAME) return { phase: 'Successful' };
    throw new ProviderError(FIELD, `${target.title} does not belong to a workload with spec.players`);
  }
  const { client, stores, nowMs, players } = context.ports;
  const answer = await askServer({ client, stores, queryPlayers: players.query }, pod, workload);
  context.signal.throwIfAborted();
  const count = 'players' in answer ? answer.players : 'silent';
  await labelIfOccupied(context.ports, pod, workload, count);
  const { waitingSinceMs = Number.POSITIVE_INFINITY } = context.run;
  const isEnded = waitEndOf(context.run) !== undefined;
  if (count !== 0 && (isEnded || hasWaitedTooLong(pod, workload, waitingSinceMs, nowMs()))) {
    const cause = isEnded ? 'a person has ended the wait' : 'spec.players.maxWaitSeconds has passed';
    const message = `${cause}, so the stop cuts off ${describePlayers(count)}`;
    return { phase: 'Successful', message, displayValue: count === 'silent' ? UNKNOWN_COUNT : String(count) };
  }
  if ('problem' in answer) throw new ProviderError(FIELD, `the server does not answer: ${answer.problem}`);
  return { value: answer.players };
};
