/** Every write of the controllers is slow, dry runs included, as with an overloaded policy engine. */
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { aWorld, uidsOf } from '../integration/config-maps/world.ts';
import { Installation } from '../integration/workers/installation.ts';
import { commandsFor } from '../support/commands.ts';
import { eventually } from '../support/eventually.ts';
import { startFaultProxy } from '../support/faults/proxy.ts';

let installation: Installation;
beforeAll(async () => {
  installation = await Installation.open();
  expect(await installation.holdfast(['install'])).toMatchObject({ code: 0 });
});
afterAll(() => installation?.close());

test.each([3, 5])('with writes of %d s, a leader is elected, stays, and replaces a lost pod', async (seconds) => {
  const { stack } = installation;
  const proxy = await startFaultProxy({ target: { kubeconfigPath: stack.kubeconfig } });
  onTestFinished(() => proxy.close());
  proxy.delay(seconds * 1_000, ({ method }) => method !== 'GET');
  const controllers = await Promise.all(
    [1, 2].map(() => installation.controller({ KUBECONFIG: proxy.kubeconfigPath })),
  );
  onTestFinished(async ({ task }) => {
    if (task.result?.state === 'fail') for (const controller of controllers) console.error(controller.tail());
    await Promise.all(controllers.map((controller) => controller.kill()));
  });

  // Each pod gets a copy of the ConfigMap first, and that write must not use up the time for which the plan is valid.
  const spec = { serviceName: 'lobby', podManagementPolicy: 'Parallel', updateStrategy: { type: 'InplaceUpdate' } };
  const world = aWorld(commandsFor(stack.env), `lobby-${seconds}`, spec, { kind: 'GameStatefulSet' });
  const before = uidsOf(await world.create());
  await world.kubectl('delete', `pod/lobby-${seconds}-0`, '--force', '--wait=false');
  await eventually('the pod is replaced and ready', world.rules, { until: ({ length }) => length === 2 });

  expect(uidsOf(await world.pods()).filter((uid) => before.includes(uid))).toHaveLength(1);
  const changes = controllers.flatMap(({ lines }) => lines.join().match(/became leader|stopped leading/g) ?? []);
  expect(changes).toEqual(['became leader']);
});
