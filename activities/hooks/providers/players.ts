/** The `players` provider: counts the people on the hook's pod, as `spec.players` of its workload says. */

import { WAIT_NAME } from '../../../core/hooks/names.ts';
import { pods } from '../../../kubernetes/resource-types.ts';
import { askPod } from '../../players/ask-pod.ts';
import { findOwner, readCachedPod, resolveTarget } from './target.ts';
import { type MeasureProvider, ProviderError } from './types.ts';

const FIELD = 'provider.players';

export const measurePlayers: MeasureProvider<object> = async (_provider, context) => {
  const target = resolveTarget(context, pods, FIELD);
  const pod = await readCachedPod(context, target);
  const workload = findOwner(context, pod);
  if (workload?.spec.players === undefined) {
    // The wait was started for a field that has since been removed.
    if (workload !== undefined && context.metricName === WAIT_NAME) return { phase: 'Successful' };
    throw new ProviderError(FIELD, `${target.title} does not belong to a workload with spec.players`);
  }
  const answer = await askPod(context.ports.players.query, pod, workload);
  context.signal.throwIfAborted();
  if ('problem' in answer) throw new ProviderError(FIELD, `the server does not answer: ${answer.problem}`);
  return { value: answer.players };
};
