/** Registers Notifiers. Events are read by a leader task, so that they are kept while Temporal is down. */

import { type Client, WorkflowExecutionAlreadyStartedError } from '@temporalio/client';
import { Counter, type Registry } from 'prom-client';
import { expandEndpointRules } from '../../activities/hooks/http/endpoints.ts';
import { createHookResources } from '../../activities/hooks/resources.ts';
import { createNotifierActivities } from '../../activities/notifier/activities.ts';
import type { SendPorts } from '../../activities/notifier/send.ts';
import type { NotificationInput } from '../../activities/notifier/types.ts';
import type { Notifier } from '../../crds/notifier.ts';
import { notifiers } from '../../kubernetes/resource-types.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';
import { priorityOf } from '../../workflows/fairness.ts';
import { notificationId } from '../../workflows/ids.ts';
import { NOTIFICATION_QUEUE, WORKFLOW_QUEUE } from '../../workflows/queues.ts';
import { noteBareSelector, warnAboutBareSelectors } from '../bare-selectors.ts';
import type { Feature, FeatureContext } from '../feature.ts';
import { defineMetric, type Labels, type MetricsMode, selectLabels } from '../metrics/mode.ts';
import { onLeader } from '../tasks.ts';
import { readTemporalOptions } from '../temporal/settings.ts';
import { startNotifying } from './leader-task.ts';

/** A receiver that never answers holds a slot for 10 s in each attempt. */
const ACTIVITY_SLOTS = 200;
const CALL_TIMEOUT_MS = 5_000;
const RESULTS = ['delivered', 'retrying', 'failed'];

export function setUpNotifiers({ config, ports, caches, onStop }: FeatureContext): Feature {
  const store = caches.watch(notifiers, { trim: noteBareSelector });
  const deniedEndpoints = expandEndpointRules(config.hooks.endpointRules, readTemporalOptions(config).address);
  const { agents } = createHookResources(ports.client, { ...config.hooks, deniedEndpoints, env: process.env });
  onStop(() => agents.close());
  const countAttempt = createAttemptCounter(ports.metrics.registry, ports.metrics.mode, store);
  const temporal = Promise.withResolvers<Client>();
  return {
    tasks: [
      onLeader('bare-selector-warnings', warnAboutBareSelectors(ports.recorder, store)),
      onLeader('notifications', () =>
        startNotifying({
          ...ports,
          agents,
          notifiers: store,
          start: async (input) => await startNotification(await temporal.promise, input),
        }),
      ),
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

/**
 * Starts the workflow of one message. Does nothing if a workflow with this ID is running or has ended. @throws if
 * Temporal is unavailable.
 */
async function startNotification({ workflow, connection }: Client, input: NotificationInput): Promise<void> {
  const workflowId = notificationId(input.notifier, input.id);
  try {
    await connection.withDeadline(Date.now() + CALL_TIMEOUT_MS, () =>
      workflow.start('notification', {
        workflowId,
        priority: priorityOf(workflowId),
        workflowIdReusePolicy: 'REJECT_DUPLICATE',
        taskQueue: WORKFLOW_QUEUE,
        args: [input],
      }),
    );
  } catch (error) {
    if (!(error instanceof WorkflowExecutionAlreadyStartedError)) throw error;
  }
}

/**
 * Counts deliveries. A Notifier's series start at 0, so that `increase` sees its first failure, and are removed with
 * it. In the small mode all Notifiers share their series, which stay.
 */
export function createAttemptCounter(
  registry: Registry,
  mode: MetricsMode,
  store: StoreReader<Notifier>,
): SendPorts['countAttempt'] {
  const counter = new Counter({
    ...defineMetric(mode, {
      name: 'holdfast_notifications_total',
      help: 'Attempts of a Notifier to send a message. result is delivered, retrying (will be sent again) or failed (given up).',
      labelNames: ['namespace', 'name', 'result'],
    }),
    registers: [registry],
  });
  const labelsOf = ({ namespace = '', name }: Notifier['metadata'], result: string): Labels =>
    selectLabels(mode, { namespace, name, result });
  store.onChange(({ kind, object: { metadata } }) => {
    for (const result of RESULTS) {
      if (kind === 'deleted' && mode === 'full') counter.remove(labelsOf(metadata, result));
      if (kind === 'added') counter.inc(labelsOf(metadata, result), 0);
    }
  });
  return ({ metadata }, result) => {
    if (!store.in(metadata.namespace).isGone(metadata.uid ?? '')) counter.inc(labelsOf(metadata, result.toLowerCase()));
  };
}
