/** A controller with a tenth of a core takes over a workflow whose history it cannot replay within one workflow task. */
import { Client, Connection } from '@temporalio/client';
import { expect, onTestFinished, test } from 'vitest';
import { limitCpu } from '../../tools/bench/cpu-limit.ts';
import { wake } from '../../workflows/messages.ts';
import { gameDeployment, Installation } from '../integration/workers/installation.ts';
import { eventually } from '../support/eventually.ts';

const FLEET = 'gamedeployment/match';
/** The run continues as new at 2,000. */
const HISTORY_EVENTS = 1_700;

test('a starved controller rebuilds a workflow that it cannot replay, and goes on', async () => {
  const installation = await Installation.open();
  onTestFinished(() => installation.close());
  expect(await installation.holdfast(['install'])).toMatchObject({ code: 0 });
  const connection = await Connection.connect({ address: installation.stack.env.TEMPORAL_ADDRESS });
  onTestFinished(() => connection.close());
  const workflow = new Client({ connection }).workflow.getHandle('gamedeployment/default/match');
  const read = (path: string) => installation.kubectl(['get', FLEET, `-o=jsonpath={${path}}`]);

  const first = await installation.controller();
  onTestFinished(() => first.kill());
  const match = gameDeployment('match', 'game:1', { type: 'RollingUpdate' });
  await installation.kubectl(['apply', '-f', '-'], { ...match, spec: { ...match.spec, fleet: { maxPods: 20 } } });
  await installation.kubectl(['wait', FLEET, '--for=condition=Ready', '--timeout=10m']);
  const uid = await read('.metadata.uid');
  // As claims do. Each signal also keeps Temporal from counting a task that has timed out as a retry.
  const sendWake = () => workflow.signal(wake, { uid, reason: 'pod' }).catch(() => {});
  await eventually('the history is long', () => sendWake().then(() => workflow.describe()), {
    until: ({ historyLength }) => historyLength > HISTORY_EVENTS,
    intervalMs: 20,
  });

  const starved = await installation.controller();
  onTestFinished(async ({ task }) => {
    if (task.result?.state === 'fail') console.error(starved.tail());
    await starved.kill();
  });
  await first.kill();
  onTestFinished(limitCpu(starved.pid, 100));
  // Only the workflow scales in. The leader would add pods without it.
  await installation.kubectl(['scale', FLEET, '--replicas=2']);
  await eventually('a pod is deleted', () => sendWake().then(() => read('.status.replicas')), {
    until: (replicas) => replicas === '2',
  });
  expect(await installation.kubectl(['events', `--for=${FLEET}`])).toContain('takes too long to replay');
});
