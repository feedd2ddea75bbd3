/** The controller's node has a wrong clock. The API server, the admission server and Temporal have the right one. */
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { hasFinalizer } from '../../../core/deletion/finalizer.ts';
import { POD_UID_LABEL } from '../../../core/well-known-keys.ts';
import { STATE_LABEL } from '../../../crds/api.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { eventually } from '../../support/eventually.ts';
import { renderChart } from '../install/render-chart.ts';
import { cluster, createWorld, installation, node, restartController, useGuards } from './fixture.ts';

useGuards();
// A deleted workload waits only with its finalizer.
beforeAll(async () => {
  const chart = await renderChart(cluster);
  for (const kind of ['ClusterRole', 'ClusterRoleBinding']) await cluster.apply(chart[`${kind}/holdfast-finalizers`]);
});

const HOURS = 7_200_000;
const PRELOAD = new URL('../../support/faults/shift-clock.ts', import.meta.url).href;
const errorFile = (): string => join(installation.stack.dir, 'clock-error');

function setClockError(ms: number): void {
  writeFileSync(`${errorFile()}.new`, String(ms));
  renameSync(`${errorFile()}.new`, errorFile());
}

async function restartWithClockError(ms: number): Promise<void> {
  setClockError(ms);
  await restartController({ NODE_OPTIONS: `--import=${PRELOAD}`, CLOCK_ERROR_FILE: errorFile() });
}

async function createOccupied(name: string, spec: object = {}): Promise<Pod> {
  const players = { protocol: 'A2S', port: 'query', maxWaitSeconds: 3600 };
  const all = { replicas: 1, players, updateStrategy: { type: 'InplaceUpdate' }, ...spec };
  const pod = (await node.create('GameDeployment', name, all))[0]!;
  await node.join(pod);
  return pod;
}

const listRuns = async ({ metadata }: Pod): Promise<HookRun[]> =>
  (await cluster.get('hookruns', `--selector=${POD_UID_LABEL}=${metadata.uid}`)).items;

/** Waits for a count of the pod's players that is later than this call, and returns its run. */
function untilCounted(pod: Pod): Promise<HookRun> {
  const sinceMs = Date.now();
  const isCounted = ({ status }: HookRun): boolean =>
    Date.parse(status?.metricResults?.[0]?.measurements?.at(-1)?.finishedAt ?? '') > sinceMs;
  return eventually(`${pod.metadata.name} is counted`, async () => (await listRuns(pod)).find(isCounted));
}

test('a wrong clock ends no wait, claim or Command, and the doctor names it', async () => {
  // What begins under a clock that is behind would look old after the jump.
  await restartWithClockError(-HOURS);
  const [updated, scaled, deleted, world] = await Promise.all([
    createOccupied('updated'),
    createOccupied('scaled'),
    createOccupied('deleted'),
    createWorld('guarded', { kind: 'StatefulSet', players: { maxWaitSeconds: 3600 } }),
    node.create('GameDeployment', 'match', { replicas: 1, fleet: { maxPods: 2, claimSeconds: 3600 } }),
    node.create('GameDeployment', 'canary', {
      replicas: 1,
      updateStrategy: { type: 'InplaceUpdate', canary: { steps: [{ partition: 1 }, { pause: {} }] } },
    }),
  ]);
  await cluster.holdfast('claim', 'gamedeployment/match', '--id=first');
  const claimed: Pod = (await cluster.get('pods', `--selector=${STATE_LABEL}=claimed`)).items[0];
  await cluster.setImage('gamedeployment/match', 'game:2');
  await cluster.setImage('gamedeployment/updated', 'game:2');
  await cluster.kubectl('scale', 'gamedeployment/scaled', '--replicas=0');
  await expect.poll(async () => hasFinalizer(await cluster.get('gamedeployment/deleted'))).toBe(true);
  await cluster.kubectl('delete', 'gamedeployment/deleted', '--wait=false');
  await world.setImage('game:2');
  const occupied = [updated, scaled, deleted, world.pod];

  async function expectUnharmed(finding: string, canaryImage: string): Promise<void> {
    await expect.poll(async () => (await cluster.tryHoldfast('doctor')).stdout).toContain(finding);
    for (const { status } of await Promise.all(occupied.map(untilCounted))) expect(status?.phase).toBe('Running');
    await cluster.setImage('gamedeployment/canary', canaryImage);
    await eventually('a Command is applied', () => cluster.holdfast('promote', 'gamedeployment/canary'));
    await expect.poll(() => node.imagesOf('canary')).toEqual([canaryImage]);
    for (const pod of [...occupied, claimed]) {
      const { metadata, spec } = await node.read(pod);
      const state = [metadata.uid, metadata.deletionTimestamp, spec.containers[0]?.image];
      expect(state).toEqual([pod.metadata.uid, undefined, 'game:1']);
    }
    expect((await node.read(claimed)).metadata.labels?.[STATE_LABEL]).toBe('claimed');
    expect(await listRuns(claimed)).toEqual([]);
  }

  await expectUnharmed("behind the API server's", 'game:2');
  setClockError(HOURS);
  await expectUnharmed("ahead of the API server's", 'game:3');
  await restartWithClockError(HOURS);
  await expectUnharmed("ahead of the API server's", 'game:4');

  for (const pod of occupied) node.serverOf(pod).players = 0;
  await expect.poll(() => node.imagesOf('updated')).toEqual(['game:2']);
  for (const name of ['scaled', 'deleted']) await expect.poll(() => node.podsOf(name)).toEqual([]);
  await world.running('game:2');
});
