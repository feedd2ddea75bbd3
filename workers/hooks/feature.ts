/** Registers HookRuns. */

import { createHookActivities } from '../../activities/hooks/activities.ts';
import { expandEndpointRules } from '../../activities/hooks/http/endpoints.ts';
import { PodHistories } from '../../activities/hooks/pod-histories.ts';
import { createHookResources } from '../../activities/hooks/resources.ts';
import { isOwnedByPod } from '../../core/admission/removal-run.ts';
import { isTerminal } from '../../core/hooks/phases.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import { HOOK_QUEUE } from '../../workflows/queues.ts';
import type { Feature, FeatureContext } from '../feature.ts';
import { withRejectedStatusEvents } from '../rejected-status.ts';
import { onEveryReplica, onLeader } from '../tasks.ts';
import { readTemporalOptions } from '../temporal/settings.ts';
import { createHookRunController } from './controller.ts';
import { measureDuringOutages } from './outage.ts';
import { recordPodHistories } from './pod-histories.ts';
import { reportUnansweredHooks } from './unanswered.ts';

export function setUpHooks({ config, ports, isFallbackDue, onStop }: FeatureContext): Feature {
  const { hooks, slots } = config;
  const deniedEndpoints = expandEndpointRules(hooks.endpointRules, readTemporalOptions(config).address);
  const resources = createHookResources(ports.client, { ...hooks, deniedEndpoints, env: process.env });
  onStop(() => resources.agents.close());
  const hookPorts = {
    ...withRejectedStatusEvents(ports),
    ...resources,
    podHistories: new PodHistories(ports.stores, ports.nowMs),
    players: { query: ports.queryPlayers },
    providerPolicy: hooks.providerPolicy,
    defaultDialect: hooks.defaultDialect,
  };
  const isOutage = (): boolean => isFallbackDue('drainHooks');
  const listOpenRuns = (): HookRun[] => ports.stores.hookRuns.list().filter(({ status }) => !isTerminal(status?.phase));
  return {
    tasks: [
      onLeader('outage-hooks', () => measureDuringOutages(hookPorts, { isOutage, slots: slots.hooks })),
      onLeader('unanswered-hook-warnings', () => reportUnansweredHooks(ports)),
      onEveryReplica('pod-histories', (signal) => recordPodHistories(ports.stores, hookPorts.podHistories, signal)),
    ],
    workers: () => [
      {
        taskQueue: HOOK_QUEUE,
        activities: createHookActivities(hookPorts, slots.hooks),
        maxConcurrentActivityTaskExecutions: slots.hooks,
        // Hundreds of hooks heartbeat at once, and each heartbeat is a database write in Temporal. Measurements lost
        // in a crash are repeated.
        maxHeartbeatThrottleInterval: '5 seconds',
      },
    ],
    controllers: () => [createHookRunController(ports)],
    // Only these runs are measured during an outage, and a drain must not wait for its detection.
    hasWork: () => listOpenRuns().some(isOwnedByPod),
    isWaiting: () => listOpenRuns().length > 0,
  };
}
