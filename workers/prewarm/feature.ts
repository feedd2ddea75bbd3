/** Registers image prewarming, for workloads, ImageLoaders and PlayerGuards. */

import { createPrewarmActivities } from '../../activities/prewarm/activities.ts';
import { WORKFLOW_INDEX } from '../../activities/prewarm/ports.ts';
import { PULL_POD_KEY } from '../../core/prewarm/pull-pod.ts';
import { imageLoaders, pods } from '../../kubernetes/resource-types.ts';
import { PREWARM_QUEUE } from '../../workflows/queues.ts';
import { noteBareSelector, warnAboutBareSelectors } from '../bare-selectors.ts';
import type { Feature, FeatureContext } from '../feature.ts';
import { withRejectedStatusEvents } from '../rejected-status.ts';
import { onLeader } from '../tasks.ts';
import { createPrewarmController, workflowIdsOf } from './controller.ts';
import { pullDuringOutages } from './outage.ts';

/** Each prewarm holds a slot while it waits for its pods. */
const ACTIVITY_SLOTS = 1_000;

export function setUpPrewarming({ ports: shared, caches, isFallbackDue, isStandby }: FeatureContext): Feature {
  const ports = {
    ...withRejectedStatusEvents(shared),
    pullPods: caches.watch(pods, { indexes: { [WORKFLOW_INDEX]: workflowIdsOf }, labelSelector: PULL_POD_KEY }),
    imageLoaders: caches.watch(imageLoaders, { trim: noteBareSelector }),
  };
  return {
    tasks: [
      onLeader('bare-selector-warnings', warnAboutBareSelectors(ports.recorder, ports.imageLoaders)),
      onLeader('outage-pulls', () => pullDuringOutages(ports, () => isFallbackDue('drainHooks') && !isStandby())),
    ],
    workers: () => [
      {
        taskQueue: PREWARM_QUEUE,
        activities: createPrewarmActivities(ports),
        maxConcurrentActivityTaskExecutions: ACTIVITY_SLOTS,
      },
    ],
    controllers: () => [createPrewarmController(ports)],
  };
}
