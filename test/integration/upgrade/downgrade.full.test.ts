/** The latest release rebuilds this checkout's workflows, after its installation and the manual's one command. */

import { expect, onTestFinished, test } from 'vitest';
import { pausedAttribute } from '../../../workflows/search-attributes.ts';
import { LATEST_RELEASE } from '../../replay/releases.ts';
import { readDowngradeCommand } from '../../support/downgrade.ts';
import { eventually } from '../../support/eventually.ts';
import { aFleet, createMatchmaker } from '../cli/match-fleet.ts';
import { createBackup, createVolume as createBackupVolume, whenBackup } from '../compute-node/backup-fixture.ts';
import { type ControlPlane, startControlPlane } from '../compute-node/fixture.ts';
import { createVolume } from '../compute-node/restore-fixture.ts';
import { aManifest } from '../plan/fixture.ts';
import { aMember, aRelease, listOf, readImages, ringStage, untilRelease } from '../release/fixture.ts';
import { switchToRelease } from './control-plane.ts';
import { OPT_IN_FLAGS } from './release.ts';

type Holdfast = (...args: string[]) => Promise<string>;

/** Runs under this checkout, and returns the part that runs after the downgrade, with the release's CLI. */
type Scenario = (plane: ControlPlane) => Promise<(holdfast: Holdfast) => Promise<void>>;

const STEPS = [{ partition: 1 }, { pause: {} }];
/** The other workflows close when they have no work. */
const LONG_LIVED = ['workload', 'rollout', 'release', 'computeNode'];

const pausedCanary =
  (kind: 'GameDeployment' | 'GameStatefulSet' | 'Deployment', name: string): Scenario =>
  async (plane) => {
    const target = `${kind.toLowerCase()}/${name}`;
    const rolloutId = `${kind.toLowerCase()}/default/${name}/rollout`;
    const shape =
      kind === 'Deployment'
        ? {
            metadata: { annotations: { 'holdfast.dev/canary': JSON.stringify({ steps: STEPS }) } },
            spec: { replicas: 2 },
          }
        : { spec: { replicas: 2, updateStrategy: { type: 'InplaceUpdate', canary: { steps: STEPS } } } };
    await plane.apply(aManifest(name, { kind, ...shape }));
    await plane.holdfast('status', target);
    await plane.setImage(target, 'game:2');
    const isPaused = async () => {
      const { status, typedSearchAttributes } = await plane.temporal.workflow.getHandle(rolloutId).describe();
      return status.name === 'RUNNING' && typedSearchAttributes.get(pausedAttribute);
    };
    await eventually(`${target} is paused`, isPaused);
    return async (holdfast) => {
      await eventually(`${target} is paused again`, isPaused);
      expect((await readImages(plane))[name]).toBe('game:1,game:2');
      await holdfast('resume', target);
      expect(await plane.temporal.workflow.result(rolloutId)).toMatchObject({
        outcome: 'Completed',
        steps: [{ outcome: 'resumed' }, { outcome: 'done' }],
      });
    };
  };

const fleet: Scenario = async (plane) => {
  const waitForCounts = (counts: object) =>
    expect.poll(() => plane.get('gamedeployment/match')).toMatchObject({ status: { fleet: counts } });
  await plane.apply(aFleet('match', 21_000));
  await waitForCounts({ free: 2 });
  const matchmaker = await createMatchmaker(plane);
  const { pod } = await matchmaker.claim('match', 'first', '--data=harbor');
  await waitForCounts({ free: 2, claimed: 1 });
  const claimed = await plane.get('pod', pod);
  await plane.kubectl('label', 'pods', '--selector=app=match,holdfast.dev/state=free', 'early=true');
  return async (holdfast) => {
    // This checkout has offered these pods, and the release's admission policy must accept their claim.
    await matchmaker.claim('match', 'by-checkout', '--selector=early');
    await waitForCounts({ free: 2, claimed: 2 });
    await holdfast('claim', 'gamedeployment/match', '--id=second');
    await waitForCounts({ free: 2, claimed: 3 });
    expect(await plane.get('pod', pod)).toEqual(claimed);
  };
};

const pausedRelease: Scenario = async (plane) => {
  const objects = (version: string) =>
    listOf([
      ...['test', 'live'].map((ring) => aMember(ring, { release: 'shards', ring, version })),
      aRelease('shards', version, [ringStage('test', { pause: {} }), ringStage('live')]),
    ]);
  await plane.apply(objects('1'));
  await untilRelease(plane, 'shards', 'ReleaseCompleted');
  await plane.apply(objects('2'));
  await untilRelease(plane, 'shards', 'PausedByStage');
  return async (holdfast) => {
    expect(await readImages(plane)).toMatchObject({ test: 'game:2', live: 'game:1' });
    await holdfast('resume', 'release/shards');
    await untilRelease(plane, 'shards', 'ReleaseCompleted');
    expect(await readImages(plane)).toMatchObject({ live: 'game:2' });
  };
};

const vmRestoredInPlace: Scenario = async (plane) => {
  await Promise.all([
    createBackupVolume(plane, 'monday'),
    createBackupVolume(plane, 'roots'),
    createVolume(plane, 'roots'),
  ]);
  await plane.createVm('db', { root: { storage: 'PersistentVolumeClaim', sizeGiB: 1, storageClassName: 'roots' } });
  const first = await plane.whenStatus('db', { phase: 'Running' });
  await createBackup(plane, 'monday', 'db');
  await whenBackup(plane, 'monday', { phase: 'Completed' });
  await plane.holdfast('vm', 'restore', 'monday', '--in-place');
  const { placement } = await plane.whenStatus('db', { bootCount: 2, recovery: { earlier: { isReleased: true } } });
  const listClaims = () => plane.kubectl('get', 'pvc', '--output=name');
  const claims = await listClaims();
  return async (holdfast) => {
    await holdfast('vm', 'stop', 'db');
    await holdfast('vm', 'start', 'db');
    await plane.whenStatus('db', { phase: 'Running', bootCount: 3, placement: { instanceId: placement?.instanceId } });
    expect(await listClaims()).toBe(claims);
    await holdfast('vm', 'undo-restore', 'db');
    await plane.whenStatus('db', { phase: 'Running', placement: { instanceId: first.placement?.instanceId } });
  };
};

test(`${LATEST_RELEASE.version} rebuilds every open workflow, and finishes the work`, async () => {
  const plane = await startControlPlane({ nodes: 2, flags: OPT_IN_FLAGS });
  onTestFinished(() => plane.stop());
  await plane.holdfast('install', ...OPT_IN_FLAGS);
  const scenarios = [
    pausedCanary('GameDeployment', 'arena'),
    pausedCanary('GameStatefulSet', 'world'),
    pausedCanary('Deployment', 'web'),
    ...[fleet, pausedRelease, vmRestoredInPlace],
  ];
  const checks = await Promise.all(scenarios.map((scenario) => scenario(plane)));

  const { holdfast } = await switchToRelease(plane, LATEST_RELEASE, OPT_IN_FLAGS);

  const { command, query } = readDowngradeCommand();
  const open = [];
  for await (const run of plane.temporal.workflow.list({ query })) open.push(run);
  await plane.exec('sh', ['-c', command]);
  for (const { workflowId, runId } of open.filter(({ type }) => LONG_LIVED.includes(type)))
    await eventually(`${workflowId} is rebuilt`, () => plane.temporal.workflow.getHandle(workflowId).describe(), {
      until: (run) => run.runId !== runId && run.status.name === 'RUNNING',
    });
  await Promise.all(checks.map((check) => check(holdfast)));
});
