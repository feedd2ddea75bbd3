/** A command sent during a large wave applies to the rest of that wave, without waiting for it to end. */
import { afterEach, expect, test } from 'vitest';
import type { WriteRecord } from '../support/faults/write-faults.ts';
import { assertRestartedOnce } from './canary.ts';
import { belongsTo, setUpChaos } from './fixture.ts';
import { type ChaosWorkload, restartsOf } from './workload.ts';

/** One wave updates all pods in three rounds, because a batch has 20 writes in flight at a time. */
const REPLICAS = 60;
const ONE_WAVE = {
  replicas: REPLICAS,
  strategy: { maxUnavailable: '100%', inPlaceUpdateStrategy: { gracePeriodSeconds: 0 }, canary: { steps: [] } },
};
/** A command takes effect within three seconds. This delay makes the first round last longer than that. */
const SLOW_WRITE_MS = 2_000;

const chaos = setUpChaos();
afterEach(() => chaos.operator.proxy.reset());

const isPodPatch = (write: WriteRecord, workload: ChaosWorkload) =>
  write.method === 'PATCH' && write.resource.startsWith('pods') && belongsTo(write, workload);

/**
 * Slows pod patches until the proxy is reset, changes the image, and sends the command at the first patch. Uses the
 * open client connection, because starting the CLI can take as long as a round.
 */
async function sendDuringWave(workload: ChaosWorkload, command: 'pause' | 'abort'): Promise<void> {
  const { proxy } = chaos.operator;
  const started = Promise.withResolvers<void>();
  proxy.reset();
  proxy.delay(SLOW_WRITE_MS, ({ method, path }) => method === 'PATCH' && /\/pods\/[^/]+(\/status)?$/.test(path));
  const isFirst = (write: WriteRecord) => {
    if (!isPodPatch(write, workload)) return false;
    started.resolve();
    return true;
  };
  proxy.holdWrite(isFirst).release();
  await workload.setImage(2);
  await started.promise;
  await chaos.fixture.client.workflow.getHandle(workload.rolloutId).signal(command);
}

const imagesOf = async (workload: ChaosWorkload) =>
  (await workload.pods()).map(({ spec }) => spec.containers[0]?.image);

test('pause leaves the remaining pods of the wave unchanged until resume', async () => {
  const workload = await chaos.fixture.startWorkload(ONE_WAVE, 'paused');
  await sendDuringWave(workload, 'pause');
  await workload.waitFor('is paused with no moves in progress', ({ status }) => {
    const paused = status?.conditions?.find(({ type }) => type === 'Paused');
    return paused?.status === 'True' && status?.moving === false && status.availableReplicas === REPLICAS;
  });
  expect(await imagesOf(workload)).toContain('game:1');
  chaos.operator.proxy.reset();
  await workload.resume();
  expect((await workload.result()).outcome).toBe('Completed');
  await assertRestartedOnce(workload);
  await chaos.fixture.exportHistory(workload.workloadId, 'workload-paused-in-a-wave');
  await chaos.fixture.assertInvariants();
});

test('abort leaves the remaining pods of the wave unchanged', async () => {
  const workload = await chaos.fixture.startWorkload(ONE_WAVE, 'aborted');
  await sendDuringWave(workload, 'abort');
  await workload.waitFor('is back at the old revision', ({ status }) => {
    const progressing = status?.conditions?.find(({ type }) => type === 'Progressing');
    return progressing?.reason === 'RolloutAborted' && status?.moving === false && status.updatedReplicas === 0;
  });
  const pods = await workload.readyPods();
  expect(pods).toHaveLength(REPLICAS);
  expect(new Set(await imagesOf(workload))).toEqual(new Set(['game:1']));
  expect(restartsOf(pods)).toContain(0);
  await chaos.fixture.assertInvariants();
});
