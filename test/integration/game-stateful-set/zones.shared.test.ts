/** Canary steps that name ordinals, and held ordinals. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { toRows } from '../../../apps/client/overview/rows.ts';
import { readAttention } from '../../../core/outcome/attention.ts';
import { findCondition } from '../../../core/util/conditions.ts';
import type { Condition, Pod } from '../../../crds/kubernetes.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { IS_FULL } from '../../support/tier.ts';
import { aMember, aRelease, listOf, ringStage, untilRelease } from '../release/fixture.ts';

const cluster = useSharedOperator('gamestatefulsets,pods,releases,events');

function zones(name: string, version: number | 'broken', updateStrategy: object, spec: object = {}) {
  const labels = { app: name };
  const containers = [{ name: 'game', image: `game:${version}` }];
  // Nothing opens this gate, so the game starts and is never ready.
  const readinessGates = version === 'broken' ? [{ conditionType: 'example.com/never' }] : undefined;
  const template = { metadata: { labels }, spec: { containers, readinessGates } };
  const shared = { serviceName: name, replicas: 3, podManagementPolicy: 'Parallel', revisionHistoryLimit: 0 };
  return {
    apiVersion: 'tkex.tencent.com/v1alpha1',
    kind: 'GameStatefulSet',
    metadata: { name },
    spec: { ...shared, selector: { matchLabels: labels }, template, updateStrategy, ...spec },
  };
}

/** The version of each ordinal, such as `2 1 1`. */
async function readVersions(app: string): Promise<string> {
  const pods: Pod[] = (await cluster.get('pods', `--selector=app=${app}`)).items;
  return pods.map(({ spec }) => spec.containers[0]!.image!.replace('game:', '')).join(' ');
}
const untilVersions = (app: string, versions: string) => expect.poll(() => readVersions(app)).toBe(versions);

const readReady = async (name: string): Promise<Condition | undefined> =>
  findCondition((await cluster.get(`gamestatefulset/${name}`)).status?.conditions, 'Ready');

/** Both zones of the workload have sat out a version that is never ready. */
async function holdThroughBroken(name: string, strategy: object, spec: object = {}) {
  const apply = (version: 1 | 'broken', heldOrdinals: number[]) => {
    const updateStrategy = { type: 'InplaceUpdate', rollingUpdate: { maxUnavailable: 2 }, heldOrdinals, ...strategy };
    return cluster.apply(zones(name, version, updateStrategy, { replicas: 2, ...spec }));
  };
  for (const version of [1, 'broken'] as const) {
    await apply(version, [0, 1]);
    await cluster.holdfast('status', `gamestatefulset/${name}`);
  }
  return (heldOrdinals: number[]) => apply('broken', heldOrdinals);
}

async function plan(object: object): Promise<string> {
  const file = join(cluster.stack.dir, `${crypto.randomUUID()}.json`);
  writeFileSync(file, JSON.stringify(object));
  const { stdout, stderr } = await cluster.tryHoldfast('plan', '-f', file);
  return stdout + stderr;
}

test('a named zone is the canary, and a held one sits out the rollout until it is released', async () => {
  const target = 'gamestatefulset/zone';
  const canary = { steps: [{ ordinals: [0], pause: {} }] };
  await cluster.apply(zones('zone', 1, { canary }));
  await cluster.waitFor(target, 'Ready');

  const edited = zones('zone', 2, { canary, heldOrdinals: [2] });
  expect(await plan(edited)).toMatch(/step 0 +recreates 1 pod \(zone-0\).*leaves +1 held pod \(zone-2\)/s);
  await cluster.apply(edited);
  await cluster.waitFor(target, 'Paused');
  expect(await readVersions('zone')).toBe('2 1 1');
  await cluster.holdfast('resume', target);
  await cluster.holdfast('status', target);
  expect(await readVersions('zone')).toBe('2 2 1');
  const { status } = await cluster.get(target);
  expect(status).toMatchObject({ updatedReplicas: 2, heldReplicas: 1, currentRevision: status.updateRevision });
  expect(await cluster.holdfast('get', target)).toContain(`Held: zone-2 at ${status.heldOrdinals[0].revision}`);

  const smaller = zones('zone', 2, { canary, heldOrdinals: [2] }, { replicas: 1 });
  const wait = 'The scale-in to 1 waits at zone-2, which is held';
  expect(await plan(smaller)).toContain(wait);
  await cluster.apply(smaller);
  await expect
    .poll(() => readReady('zone'))
    .toMatchObject({ reason: 'ScaleInHeld', message: expect.stringContaining(wait) });
  expect(await readVersions('zone')).toBe('2 2 1');
  expect(readAttention((await cluster.get(target)).status.conditions)).toMatchObject({ reason: 'ScaleInHeld' });
  expect((await toRows([await cluster.get(target)]))[0]?.status).toMatchObject({
    tone: 'waiting',
    reason: 'ScaleInHeld',
  });

  // Without a pod, only the hold keeps the revision in a history whose limit is 0.
  await cluster.kubectl('scale', target, '--replicas=0');
  await untilVersions('zone', '');
  await cluster.holdfast('status', target);
  await cluster.kubectl('scale', target, '--replicas=3');
  await untilVersions('zone', '2 2 1');

  await cluster.apply(zones('zone', 2, { canary }));
  await untilVersions('zone', '2 2 2');
  await cluster.holdfast('status', target);
  expect((await cluster.get(target)).status).not.toHaveProperty('heldOrdinals');
});

test('a released zone is updated alone, and an abort returns it', async () => {
  const target = 'gamestatefulset/back';
  const hold = await holdThroughBroken('back', {});
  const [{ revision }] = (await cluster.get(target)).status.heldOrdinals;
  await hold([]);
  await untilVersions('back', '1 broken');
  await expect.poll(() => cluster.holdfast('get', target)).toContain(`Released, before: back-0, back-1 at ${revision}`);
  expect(await cluster.holdfast('abort', target)).toContain('the revisions at which they were held');
  await untilVersions('back', '1 1');
  await expect.poll(async () => (await readReady('back'))?.message).toMatch(/are back at .*; hold them again/);
  await hold([0, 1]);
  await cluster.holdfast('status', target);
  expect((await cluster.get(target)).status).not.toHaveProperty('releasedOrdinals');
});

if (IS_FULL)
  describe('variants', () => {
    test('an ordinal that does not exist stops the step, and the plan says so', async () => {
      const strategy = (ordinals: number[]) => ({ canary: { steps: [{ ordinals }] } });
      await cluster.apply(zones('typo', 1, strategy([1, 70])));
      await cluster.waitFor('gamestatefulset/typo', 'Ready');
      expect(await plan(zones('typo', 2, strategy([1, 70])))).toContain('cannot have ordinal 70');
      await cluster.apply(zones('typo', 2, strategy([1, 70])));
      await expect(cluster.holdfast('status', 'gamestatefulset/typo')).rejects.toThrow('cannot have ordinal 70');
      await untilVersions('typo', '1 2 1');
      await cluster.apply(zones('typo', 2, strategy([1])));
      await untilVersions('typo', '2 2 2');
    });

    test('a workload that is created with a hold gets all its pods in order', async () => {
      await cluster.apply(zones('born', 1, { heldOrdinals: [0, 1, 9] }, { podManagementPolicy: 'OrderedReady' }));
      await cluster.waitFor('gamestatefulset/born', 'Ready');
      const page = await cluster.holdfast('get', 'gamestatefulset/born');
      expect(page).toMatch(/Held: born-0, born-1 at born-\w+; born-9 without a pod so far/);
    });

    test('a released zone that is scaled in goes without a rollout', async () => {
      const target = 'gamestatefulset/gone';
      for (const version of [1, 2]) {
        await cluster.apply(zones('gone', version, { heldOrdinals: [2] }));
        await cluster.holdfast('status', target);
      }
      await cluster.kubectl('scale', target, '--replicas=2');
      await expect.poll(() => readReady('gone')).toMatchObject({ reason: 'ScaleInHeld' });
      const rollout = cluster.temporal.workflow.getHandle(`gamestatefulset/${cluster.namespace}/gone/rollout`);
      const { runId } = await rollout.describe();
      const released = zones('gone', 2, {}, { replicas: 2 });
      expect(await plan(released)).not.toMatch(/roll(s )?back/i);
      await cluster.apply(released);
      await cluster.holdfast('status', target);
      expect(await readVersions('gone')).toBe('2 2');
      expect(await rollout.describe()).toMatchObject({ runId });
    });

    test('a missed deadline returns a released zone, and the abort outlasts the workflows', async () => {
      const hold = await holdThroughBroken(
        'late',
        { canary: { progressDeadlineAbort: true } },
        { progressDeadlineSeconds: 5 },
      );
      await hold([]);
      await expect.poll(async () => (await readReady('late'))?.message).toMatch(/Aborted because .* are back at/);
      const id = `gamestatefulset/${cluster.namespace}/late`;
      const { sequences } = (await cluster.get('gamestatefulset/late')).status;
      for (const each of [`${id}/rollout`, id]) await cluster.temporal.workflow.getHandle(each).terminate();
      await cluster.kubectl('delete', 'pod', 'late-1');
      const readSequence = async () => (await cluster.get('gamestatefulset/late')).status.sequences.rollout;
      await expect.poll(readSequence).toBeGreaterThan(sequences.rollout);
      await untilVersions('late', '1 1');
      expect(await readReady('late')).toMatchObject({ reason: 'RolloutAborted' });
    });

    test('a missed deadline only pauses on a world, and an abort asks', async () => {
      const target = 'gamestatefulset/world';
      const apply = (version: 1 | 'broken', heldOrdinals: number[]) => {
        const strategy = { heldOrdinals, canary: { progressDeadlineAbort: true } };
        const object = zones('world', version, strategy, { replicas: 1, progressDeadlineSeconds: 8 });
        const { spec } = object.spec.template;
        Object.assign(spec, { volumes: [{ name: 'data', hostPath: { path: '/srv/world' } }] });
        Object.assign(spec.containers[0]!, { volumeMounts: [{ name: 'data', mountPath: '/data' }] });
        return cluster.apply(object);
      };
      for (const version of [1, 'broken'] as const) {
        await apply(version, [0]);
        await cluster.holdfast('status', target);
      }
      await apply('broken', []);
      await expect.poll(() => readReady('world')).toMatchObject({ reason: 'PausedForWorlds' });
      await expect(cluster.holdfast('abort', target)).rejects.toThrow('starts older versions on');
      expect(await readVersions('world')).toBe('broken');
      await cluster.holdfast('abort', target, '--yes');
      await untilVersions('world', '1');
    });

    test("a Release completes without a held zone, which once released waits for resume and its stage's window", async () => {
      const apply = (version: string, heldOrdinals: number[], stage: object = {}) => {
        const spec = { replicas: 2, updateStrategy: { heldOrdinals } };
        const member = aMember('realm', { release: 'realms', ring: 'live', version, kind: 'GameStatefulSet', spec });
        return cluster.apply(listOf([member, aRelease('realms', version, [ringStage('live', stage)])]));
      };
      await apply('1', []);
      await untilRelease(cluster, 'realms', 'ReleaseCompleted');
      await apply('2', [0]);
      await untilVersions('realm', '1 2');
      await untilRelease(cluster, 'realms', 'ReleaseCompleted');
      const readWait = async () => (await untilRelease(cluster, 'realms', 'ReleaseCompleted')).message;
      const closed = {
        windows: [{ start: new Date(Date.now() + 12 * 3_600_000).toISOString().slice(11, 16), minutes: 60 }],
      };
      await cluster.holdfast('pause', 'release/realms');
      await apply('2', [], closed);
      await expect.poll(readWait).toContain('The released zones of gamestatefulset/realm wait for resume');
      await cluster.holdfast('resume', 'release/realms');
      await expect.poll(readWait).toContain('wait for the window of stage live');
      expect(await readVersions('realm')).toBe('1 2');
      await apply('2', []);
      await untilVersions('realm', '2 2');
      await cluster.holdfast('status', 'gamestatefulset/realm');
      await untilRelease(cluster, 'realms', 'ReleaseCompleted');
    });

    test.each([
      ['GameStatefulSet', { ordinals: [0], canaryReplicas: 1 }, 'steps[0].ordinals: Invalid value'],
      ['GameStatefulSet', { ordinals: [] }, 'steps[0].ordinals'],
      ['GameStatefulSet', { ordinals: [-1] }, 'steps[0].ordinals[0]'],
      ['GameDeployment', { ordinals: [0] }, 'Only the steps of a GameStatefulSet can have ordinals'],
    ])('a %s with the step %j is refused', async (kind, step, message) => {
      const fields = kind === 'GameDeployment' ? { serviceName: undefined, podManagementPolicy: undefined } : {};
      const object = { ...zones('bad', 1, { canary: { steps: [step] } }, fields), kind };
      await expect(cluster.apply(object)).rejects.toThrow(message);
    });
  });
