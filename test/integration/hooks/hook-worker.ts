/** Runs the hook activities in a separate process, so that a test can kill it. Configured by environment variables. */
import { DefaultLogger, NativeConnection, Runtime, Worker } from '@temporalio/worker';
import { createHookActivities } from '../../../activities/hooks/activities.ts';
import { createHookResources } from '../../../activities/hooks/resources.ts';
import { createPlayerQuerier } from '../../../activities/players/query.ts';
import { createKubernetesClient } from '../../../kubernetes/client.ts';
import { createEventRecorder } from '../../../kubernetes/event-recorder.ts';
import { HOOK_QUEUE } from '../../../workflows/queues.ts';
import { TEST_IDENTITY } from '../../support/temporal.ts';

const SLOTS = 200;

Runtime.install({ logger: new DefaultLogger('ERROR') });
const client = createKubernetesClient({ kubeconfigPath: process.env.KUBECONFIG });
const recorder = createEventRecorder({
  client,
  controller: 'holdfast.dev/test',
  instance: `hook-worker-${process.pid}`,
});
const log = { warn: (fields: object, message: string) => console.warn(message, fields) };
const connection = await NativeConnection.connect({ address: process.env.TEMPORAL_ADDRESS });
const resources = createHookResources(client);
const players = createPlayerQuerier(resources.agents.guard);
const worker = await Worker.create({
  connection,
  identity: TEST_IDENTITY,
  taskQueue: HOOK_QUEUE,
  activities: createHookActivities({ client, recorder, log, nowMs: Date.now, players, ...resources }, SLOTS),
  maxConcurrentActivityTaskExecutions: SLOTS,
});
const running = worker.run();
process.on('SIGTERM', () => worker.shutdown());
process.stdout.write('ready\n');
await running;
await recorder.flush();
process.exit(0);
