/**
 * The two waits of a member's rollout, driven by hand-made Commands. No Release exists.
 * core/rollout/release-gate.test.ts has the effect of each command on the waits.
 */
import { describe, expect, onTestFinished, test } from 'vitest';
import type { DeploymentMode } from '../../../core/deployment/forms.ts';
import { RELEASE_LABEL } from '../../../core/well-known-keys.ts';
import { orderWrites, readAuditLog } from '../../support/audit/audit-log.ts';
import type { MemberWorkload } from '../../support/audit/release-members.ts';
import { useOperator } from '../../support/operator.ts';
import { conditionOf, rolloutOf, type Shard, type ShardOptions } from './shard.ts';
import { forAll, type Servers, ShardNamespace } from './shard-namespace.ts';

type Members = Record<string, ShardOptions>;

const HALF = [{ partition: '50%' }, { pause: { duration: 1 } }];
const DEPLOYMENTS: Members = { web: { kind: 'Deployment' }, 'web-percent': { kind: 'Deployment', steps: HALF } };
const EACH_KIND: Members = { 'in-place': {}, ordered: { kind: 'GameStatefulSet' }, web: { kind: 'Deployment' } };
const VARIANTS: Members = {
  ...EACH_KIND,
  ...DEPLOYMENTS,
  'in-place-steps': { steps: [{ partition: 1 }, { pause: { duration: 1 } }] },
  recreate: { type: 'RollingUpdate' },
  'recreate-percent': { type: 'RollingUpdate', steps: HALF },
  'ordered-percent': { kind: 'GameStatefulSet', type: 'RollingUpdate', steps: HALF },
};

function useMode(mode: DeploymentMode): Servers {
  const flags = [`--deployments=${mode}`];
  return useOperator(
    {
      components: ['kube-controller-manager', 'kube-scheduler', 'kwok', 'temporal'],
      withoutDeploymentController: mode === 'replace',
      prepare: async () => ({ install: flags, controller: [...flags, '--outage-after-seconds=10'] }),
    },
    'commands',
  );
}

/** Creates members with two pods each, edits them to version 2, and returns once they wait for admission. */
async function startWaiting(
  servers: Servers,
  name: string,
  members: Members,
  shared: ShardOptions = {},
): Promise<{ home: ShardNamespace; shards: Shard[] }> {
  const home = await ShardNamespace.create(servers, name);
  const entries = Object.entries(members).map(([key, options]) => [key, { replicas: 2, ...shared, ...options }]);
  const shards = await home.addShards(Object.fromEntries(entries));
  await forAll(shards, (shard) => shard.editAndWait(2));
  return { home, shards };
}

async function admit(shard: Shard): Promise<void> {
  await shard.send('admit');
  await shard.waitForGate('Updated');
}

async function confirm(shard: Shard): Promise<void> {
  await shard.send('confirm');
  await shard.waitUntilDone();
}

/** Every status that was written about a spec with this image. */
async function readStatuses({ stack }: Servers, home: ShardNamespace, image: string): Promise<MemberWorkload[]> {
  return orderWrites(await readAuditLog(stack.auditLogPath))
    .filter(({ key, resource }) => key.startsWith(`${home.name}/`) && /(deployments|sets)\/status$/.test(resource))
    .map(({ event }) => event.responseObject as unknown as MemberWorkload)
    .filter(({ metadata, status }) => status?.observedGeneration === metadata.generation)
    .filter(({ spec }) => spec.template.spec.containers[0]?.image === image);
}

function testWaits(servers: Servers, members: Members): void {
  test('scales and replaces pods at the stable revision until admit, and at the new one until confirm', async () => {
    const { home, shards } = await startWaiting(servers, 'waits', members);
    await forAll(shards, async (shard) => {
      expect(await shard.waitForCondition('Paused', 'PausedByRelease')).toContain('shards');
      expect(await home.waitForEvent(shard.name, 'PausedByRelease')).toMatchObject({ type: 'Normal' });
      for (const verb of ['resume', 'promote', 'confirm'] as const)
        expect(await shard.trySend(verb), `${verb} ${shard.name}`).toMatchObject({ phase: 'Rejected' });
      expect(await shard.trySend('admit', 'another-revision')).toMatchObject({ phase: 'Rejected' });
      await shard.churn(1);
    });
    expect(await home.updateStarts()).toEqual([]);
    await forAll(shards, async (shard) => {
      await admit(shard);
      await shard.waitForCondition('Paused', 'PausedByRelease');
      for (const verb of ['resume', 'promote'] as const)
        expect(await shard.trySend(verb), `${verb} ${shard.name}`).toMatchObject({ phase: 'Rejected' });
      await shard.churn(2);
      await confirm(shard);
    });
    expect(await home.updateStarts()).toHaveLength(shards.length);
  });

  test('a second edit of an updated member waits, and its abort returns to the confirmed revision', async () => {
    const { home, shards } = await startWaiting(servers, 'superseded', members);
    await forAll(shards, async (shard) => {
      await admit(shard);
      const { revision } = rolloutOf(await shard.read());
      await shard.editAndWait(3);
      expect(await shard.trySend('admit', revision)).toMatchObject({ phase: 'Rejected' });
      await shard.scale(3);
      expect(await shard.waitForPods(3), shard.name).toMatch(/^[12] 2 2$/);
    });
    expect((await home.updateStarts()).filter(({ image }) => image === 'game:3')).toEqual([]);
    // A Release would count the new revision as updated if any status about it kept the earlier gate.
    const gates = (await readStatuses(servers, home, 'game:3')).flatMap((object) => rolloutOf(object).gate ?? []);
    expect(new Set(gates)).toEqual(new Set(['Waiting']));
    await forAll(shards, async (shard) => {
      await admit(shard);
      await shard.send('abort');
      await shard.waitForTags('1 1 1');
    });
  });
}

function testQuietWaits(servers: Servers, members: Members): void {
  test('prewarms while it waits, runs no progress deadline, and writes nothing', async () => {
    const progressDeadlineSeconds = 15;
    const twice = Object.entries(members).flatMap(([name, options]) => [
      [name, options],
      [`${name}-2`, options],
    ]);
    const shared = { prewarm: true, progressDeadlineSeconds } as const;
    const { home, shards } = await startWaiting(servers, 'quiet', Object.fromEntries(twice), shared);
    await forAll(shards, async (shard) => {
      const loader = shard.kind === 'Deployment' ? rolloutOf(await shard.read()).revision! : shard.name;
      await home.waitForEvent(loader, 'ImageLoaded');
    });
    expect(await home.updateStarts()).toEqual([]);
    await forAll(
      shards.filter(({ name }) => name.endsWith('-2')),
      admit,
    );
    // A member that cannot pull its image is the clock: once it has stalled, so would the others have.
    const [clock] = await home.addShards({ clock: { progressDeadlineSeconds } });
    await clock!.editAndWait(2, 404);
    await clock!.send('admit');
    const snapshot = (): Promise<unknown> =>
      forAll(shards, async (shard) => [
        await home.waitUntilIdle(shard.rolloutId),
        await home.waitUntilIdle(shard.workloadId),
        await shard.read(),
      ]);
    const before = await snapshot();
    await clock!.waitForCondition('Stalled', 'ProgressDeadlineExceeded');
    expect(await snapshot()).toEqual(before);
    for (const object of await forAll(shards, (shard) => shard.read())) {
      expect(conditionOf(object, 'Paused')).toMatchObject({ status: 'True', reason: 'PausedByRelease' });
      expect(JSON.stringify(object.status)).not.toContain('ProgressDeadlineExceeded');
    }
  });

  test('keeps both waits when its workflows are terminated', async () => {
    const { home, shards } = await startWaiting(servers, 'terminated', members);
    const terminate = async (shard: Shard): Promise<void> => {
      await home.terminate(shard.rolloutId);
      // A Deployment's own workflow runs only during a sync.
      if (shard.kind !== 'Deployment') await home.terminate(shard.workloadId);
    };
    await forAll(shards, async (shard) => {
      await terminate(shard);
      await shard.churn(1);
      await shard.waitForCondition('Paused', 'PausedByRelease');
    });
    expect(await home.updateStarts()).toEqual([]);
    await forAll(shards, async (shard) => {
      await admit(shard);
      await terminate(shard);
      await shard.churn(2);
      await shard.waitForGate('Updated');
      await shard.send('abort');
      await shard.waitForTags('1 1');
    });
  });
}

const removeLabel = (shard: Shard): Promise<void> => shard.patch({ metadata: { labels: { [RELEASE_LABEL]: null } } });

function testWaysOut(servers: Servers, members: Members): void {
  test('removing the label ends either wait', async () => {
    const { shards } = await startWaiting(servers, 'unlabel', members);
    await forAll(shards, async (shard) => {
      await removeLabel(shard);
      await shard.waitUntilDone();
      await shard.patch({ metadata: { labels: { [RELEASE_LABEL]: 'shards' } } });
      await shard.editAndWait(3);
      await admit(shard);
      await removeLabel(shard);
      await shard.waitUntilDone();
      expect(await shard.waitForPods(2)).toBe('3 3');
    });
  });

  test('a member without pods waits too, and scales out at the stable revision', async () => {
    const { home, shards } = await startWaiting(servers, 'zero', members, { replicas: 0 });
    await forAll(shards, async (shard) => {
      await shard.scale(2);
      expect(await shard.waitForPods(2), shard.name).toBe('1 1');
      await shard.scale(0);
      await shard.waitForPods(0);
    });
    expect(await home.updateStarts()).toEqual([]);
    await forAll(shards, async (shard) => {
      await admit(shard);
      await confirm(shard);
      await shard.scale(1);
      expect(await shard.waitForPods(1), shard.name).toBe('2');
    });
  });

  test('a member that was scaled to zero before the edit waits too', async () => {
    const home = await ShardNamespace.create(servers, 'parked');
    await forAll(await home.addShards(members), async (shard) => {
      await shard.scale(0);
      await shard.waitUntilDone();
      await shard.editAndWait(2);
      await shard.scale(1);
      expect(await shard.waitForPods(1), shard.name).toBe('1');
    });
    expect(await home.updateStarts()).toEqual([]);
  });
}

function testReturns(servers: Servers, members: Members): void {
  test('a revert waits for nothing before the admission or after an abort', async () => {
    const { shards } = await startWaiting(servers, 'revert', members);
    await forAll(shards, async (shard) => {
      await shard.edit(1);
      await shard.waitUntilDone();
      await shard.updateUnconfirmed(2);
      await shard.send('abort');
      await shard.waitForCondition('Stalled', 'RolloutAborted');
      await shard.edit(1);
      await shard.waitUntilDone();
      expect(await shard.waitForPods(2)).toBe('1 1');
    });
  });

  test('a revert after a second edit waits until it is skipped', async () => {
    const { shards } = await startWaiting(servers, 'revert-skip', members);
    await forAll(shards, async (shard) => {
      await admit(shard);
      await shard.editAndWait(3);
      await shard.editAndWait(1);
      await shard.scale(3);
      expect(await shard.waitForPods(3), shard.name).toBe('1 2 2');
      await shard.send('skip');
      await shard.waitUntilDone();
      expect(await shard.waitForPods(3), shard.name).toBe('1 1 1');
    });
  });

  test('a revert keeps waiting when its workflows are terminated, and in outage mode', async () => {
    const { home, shards } = await startWaiting(servers, 'revert-faults', members);
    await forAll(shards, async (shard) => {
      await admit(shard);
      await shard.editAndWait(1);
      await home.terminate(shard.rolloutId);
      if (shard.kind !== 'Deployment') await home.terminate(shard.workloadId);
    });
    const temporal = servers.stack.process('temporal');
    onTestFinished(() => temporal.resume());
    temporal.freeze();
    await forAll(shards, async (shard) => {
      await shard.scale(3);
      expect(await shard.waitForPods(3), shard.name).toBe('1 2 2');
    });
    temporal.resume();
    await forAll(shards, async (shard) => {
      await shard.waitForGate('Waiting');
      expect(await shard.waitForPods(3), shard.name).toBe('1 2 2');
      await shard.send('admit');
      await shard.waitUntilDone();
    });
  });
}

describe('game workloads, and Deployments in opt-in mode', () => {
  const servers = useMode('opt-in');
  testWaits(servers, VARIANTS);
  testQuietWaits(servers, EACH_KIND);
  testWaysOut(servers, EACH_KIND);
  testReturns(servers, EACH_KIND);

  test('in outage mode, new pods get the stable revision before admission and the new one after it', async () => {
    const waiting = await startWaiting(servers, 'outage-waiting', VARIANTS);
    const updated = await startWaiting(servers, 'outage-updated', VARIANTS);
    const edited = await startWaiting(servers, 'outage-edited', EACH_KIND);
    await forAll([...updated.shards, ...edited.shards], admit);
    const temporal = servers.stack.process('temporal');
    onTestFinished(() => temporal.resume());
    temporal.freeze();
    await Promise.all([
      forAll(waiting.shards, (shard) => shard.growAndReplace(1)),
      forAll(updated.shards, (shard) => shard.growAndReplace(2)),
      forAll(edited.shards, (shard) => shard.edit(3).then(() => shard.growAndReplace(2))),
    ]);
    temporal.resume();
    await forAll(updated.shards, (shard) => shard.waitForGate('Updated').then(() => confirm(shard)));
    await forAll([...waiting.shards, ...edited.shards], (shard) => shard.waitForGate('Waiting'));
    expect(await waiting.home.updateStarts()).toEqual([]);
    expect((await edited.home.updateStarts()).filter(({ image }) => image === 'game:3')).toEqual([]);
  });
});

// The mode changes only who scales the ReplicaSets. The rollout workflow, which keeps the waits, is the same.
describe('Deployments in replace mode', () => {
  const servers = useMode('replace');
  testWaits(servers, DEPLOYMENTS);
  testReturns(servers, { web: { kind: 'Deployment' } });
});
