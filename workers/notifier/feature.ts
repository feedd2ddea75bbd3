/** Registers Notifiers. Events are read by a leader task, so that they are kept while Temporal is down. */
import type { Client } from '@temporalio/client';
import { expandEndpointRules } from '../../activities/hooks/http/endpoints.ts';
import { createHookResources } from '../../activities/hooks/resources.ts';
import { createNotifierActivities } from '../../activities/notifier/activities.ts';
import { namespaceIndex } from '../../activities/ports.ts';
import type { Notifier } from '../../crds/notifier.ts';
import { notifiers } from '../../kubernetes/resource-types.ts';
import { NOTIFICATION_QUEUE } from '../../workflows/queues.ts';
import type { Feature, FeatureContext } from '../feature.ts';
import { fillOnceInstalled } from '../optional-resource.ts';
import { readTemporalOptions } from '../temporal/connection.ts';
import { startNotifying } from './leader-task.ts';
import { createAttemptCounter } from './metrics.ts';
import { startNotification } from './start.ts';

/** A receiver that never answers holds a slot for 10 s in each attempt. */
const ACTIVITY_SLOTS = 200;

export function setUpNotifiers({ config, ports, caches, onStop }: FeatureContext): Feature {
  const store = caches.createStore<Notifier>({ indexes: namespaceIndex });
  const deniedEndpoints = expandEndpointRules(config.hooks.endpointRules, readTemporalOptions(config).address);
  const { agents } = createHookResources(ports.client, { ...config.hooks, deniedEndpoints, env: process.env });
  onStop(() => agents.close());
  const countAttempt = createAttemptCounter(ports.metrics.registry, ports.metrics.mode, store);
  const temporal = Promise.withResolvers<Client>();
  const watchNotifiers = fillOnceInstalled({ ports, caches }, notifiers, store);
  return {
    loops: [watchNotifiers],
    leaderTasks: [
      () =>
        startNotifying({
          ...ports,
          agents,
          notifiers: store,
          start: async (input) => await startNotification(await temporal.promise, input),
        }),
    ],
    workers({ client }) {
      temporal.resolve(client);
      return [
        {
          taskQueue: NOTIFICATION_QUEUE,
          activities: createNotifierActivities({ ...ports, agents, countAttempt }),
          maxConcurrentActivityTaskExecutions: ACTIVITY_SLOTS,
          // A request that is cut off may have arrived, and would be sent again.
          shutdownGraceTime: '10 seconds',
        },
      ];
    },
    controllers: () => [],
  };
}
