import { randomUUID } from 'node:crypto';
import { existsSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { ROOT } from '../vm-agent/small-storage.ts';
import { CLAIM, MIB, openTrial, pauseCanary, type Trial } from './trial-temporal.ts';

const SIZE_MIB = 64;

/** Stores a closed run of 1 MiB. */
async function storeRun({ temporal }: Trial, workflowId: string): Promise<void> {
  const handle = await temporal.workflow.start('ballast', { workflowId, taskQueue: 'none', args: ['x'.repeat(MIB)] });
  await handle.terminate();
}

const fill = ({ volume }: Trial) =>
  expect(() => writeFileSync(join(volume, 'other'), Buffer.alloc(SIZE_MIB * MIB))).toThrow('ENOSPC');

describeWith([ROOT], "the trial Temporal's volume", () => {
  test('recovers by itself after it was full, and only the oldest closed runs give way', async () => {
    const trial = await openTrial(SIZE_MIB, { startsAs080: true });
    const { cluster, server, temporal, volume } = trial;
    const readDays = async () =>
      Number((await trial.describeNamespace()).config?.workflowExecutionRetentionTtl?.seconds) / 86_400;
    const expectCanaryAtItsStep = await pauseCanary(trial);
    expect(await readDays()).toBe(30);
    await expect.poll(async () => (await cluster.get(...CLAIM)).spec.resources.requests.storage).toBe(`${SIZE_MIB}Mi`);
    await cluster.exec('temporal', ['operator', 'namespace', 'update', '--namespace=default', '--retention=48h']);
    for (let index = 0; index < 30; index++) await storeRun(trial, `ballast-${index}`);
    await server.restart();
    expect(existsSync(join(volume, 'reserve'))).toBe(true);

    // Something else takes the rest while the server is down.
    await server.stop();
    fill(trial);
    await server.start();
    const exists = async (id: string) => (await temporal.workflow.count(`WorkflowId = '${id}'`)).count > 0;
    await eventually('the oldest run is gone', async () => !(await exists('ballast-0')));
    await eventually('the database has room', async () => {
      // Its file shows the deletions only once enough writes have followed.
      await temporal.workflow.start('write', { workflowId: randomUUID(), taskQueue: 'none' });
      return (await trial.readMetric('holdfast_temporal_volume_used_ratio')) <= 0.75;
    });
    expect(await exists('ballast-29')).toBe(true);
    expect(await readDays()).toBe(2);

    const { retention } = JSON.parse(await cluster.holdfast('audit', '--via=temporal', '--output=json'));
    expect(Date.now() - Date.parse(retention.completeSince)).toBeLessThan(3_600_000);
    await expect
      .poll(async () => (await cluster.tryHoldfast('doctor')).stdout)
      .toMatch(/audit\s+reaches\s+back\s+\d+[sm]\b/);

    // The reserve returns with the room, and also helps a server that is running.
    rmSync(join(volume, 'other'));
    await expect.poll(() => statSync(join(volume, 'reserve')).size).toBe((SIZE_MIB * MIB) / 8);
    fill(trial);
    for (let index = 0; index < 8; index++)
      await eventually('a run is stored', () => storeRun(trial, randomUUID()).then(() => true));
    await expect.poll(() => existsSync(join(volume, 'reserve'))).toBe(false);
    await expectCanaryAtItsStep();
  });
});
