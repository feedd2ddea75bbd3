/** Plans the nodes that pull next, and reports the pods that wait for them. */
import { renewRequest } from '../../prewarm/request.ts';
import { yieldsToEmptyPods } from './occupied-pods.ts';
import type { PodView } from './pod-view.ts';
import type { PlanSnapshot } from './snapshot.ts';
import type { Blocker, Plan } from './types.ts';

/** A small budget would leave most of the time to the pulls. The upper limit bounds the size of the request. */
const NODES_AHEAD = { min: 10, max: 200 };

/** `waiting` are the pods that only their pull holds up. That is a blocker once no updated pod is starting either. */
export function getPullBlockers({ prewarm, target, unavailable }: PlanSnapshot, waiting: PodView[]): Blocker[] {
  const isIdle =
    waiting.length > 0 && !unavailable.some(({ revision, stage }) => revision === target || stage.stage === 'grace');
  const message = `Pods keep running while their nodes pull the images of ${target}.`;
  return isIdle && prewarm.blockers.every(({ isNotice }) => isNotice) ? [{ reason: 'Prewarming', message }] : [];
}

/**
 * Returns the request to store, if it has changed. It has the nodes of the next two batches of `queue`. An occupied server
 * can be next at any time, so its node pulls while its players stay.
 */
export function planPulls(
  { input, prewarm, limits, target, stable }: PlanSnapshot,
  queue: PodView[],
  awaitsPull: (view: PodView) => boolean,
): Plan['pulls'] {
  const update = input.controllerRevisions?.find(({ metadata }) => metadata.name === input.updateRevision);
  if (update === undefined || input.allowance === null) return undefined;
  const [passed, nodes] = [new Set<string>(), new Set<string>()];
  for (const [position, view] of (prewarm.pulls ? queue : []).entries()) {
    const { nodeName = '' } = view.pod.spec;
    const isNear = position < 2 * (limits.maxUnavailable + limits.maxSurge) || passed.size < NODES_AHEAD.min;
    if (isNear) passed.add(nodeName);
    if ((isNear || yieldsToEmptyPods(view)) && nodes.size < NODES_AHEAD.max && awaitsPull(view)) nodes.add(nodeName);
  }
  const request = renewRequest(update, target === stable, [...nodes]);
  return request && { owner: update.metadata, request };
}
