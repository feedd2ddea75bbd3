/** Fleets and host ports on real servers. */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { readAddress } from '../../../core/pods/host-ports.ts';
import { DO_NOT_DISRUPT_ANNOTATION, SAFE_TO_EVICT_ANNOTATION } from '../../../core/well-known-keys.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { eventually } from '../../support/eventually.ts';
import { safeToEvictOf, withoutOutdatedLabel } from '../../support/fixtures/claims.ts';
import { IS_FULL } from '../../support/tier.ts';
import { GameFixture } from '../game-deployment/fixture.ts';
import { imageOf, uidsOf } from '../game-deployment/game-namespace.ts';
import { canary, gameDeployment, hookTemplate } from '../game-deployment/manifests.ts';
import { aManifest } from '../plan/fixture.ts';
import { nameOf, openFleet } from './fleet-namespace.ts';

let fixture: GameFixture;
beforeAll(async () => {
  fixture = await GameFixture.join();
});
afterAll(() => fixture?.close());

const versionsOf = (pods: Pod[]) =>
  Object.fromEntries(pods.map((pod) => [pod.metadata.name, withoutOutdatedLabel(pod)]));
const hostPortsFrom = (from: number, size: number) => ({
  hostPorts: [{ name: 'players', from, to: from + size - 1 }],
  container: { ports: [{ name: 'players', containerPort: 7000 }] },
});
const DRAIN = { preDeleteUpdateStrategy: { hook: { templateName: 'empty' } } };

/** A hook that polls until `end` is called. */
function matchHook(path: string) {
  fixture.target.respond(path, () => ({ value: 99 }));
  const polling = { interval: '1s', consecutiveSuccessfulLimit: 1 };
  return {
    template: hookTemplate('empty', fixture.target.origin + path, polling),
    untilAsked: (times: number) => eventually(`${path} is called`, () => fixture.target.requestCount(path) >= times),
    end: () => fixture.target.respond(path, () => ({ value: 0 })),
  };
}

describe.concurrent('a fleet', () => {
  const types = IS_FULL ? (['InplaceUpdate', 'RollingUpdate'] as const) : (['InplaceUpdate'] as const);

  it.each(types)('updates its free pods and leaves the claimed ones alone (%s)', async (type) => {
    const ports = hostPortsFrom(type === 'InplaceUpdate' ? 21_000 : 21_100, 100);
    await using fleet = await openFleet(fixture, {
      replicas: 8,
      updateStrategy: { type, maxUnavailable: 2 },
      ...ports,
    });
    const { ns } = fleet;
    await fleet.untilFree({ 'game:1': 8 });
    const claimed = [await fleet.claim(), await fleet.claim(), await fleet.claim(), await fleet.claim()];
    const before = await fleet.untilFree({ 'game:1': 8 });
    expect([claimed, before].map((pods) => new Set(pods.map(safeToEvictOf)))).toEqual([
      new Set(['false']),
      // This controller has no eviction webhook.
      new Set([undefined]),
    ]);
    const addresses = [...claimed, ...before].map(readAddress);
    expect(new Set(addresses.map((address) => address?.ports.players)).size).toBe(12);
    expect(addresses[0]?.addresses.map((address) => address.type)).toEqual(['InternalIP', 'Hostname']);

    await ns.setImage('match', 'game:2');
    const after = await fleet.untilFree({ 'game:2': 8 });
    expect(await ns.rolloutResult('match')).toMatchObject({ outcome: 'Completed' });
    expect(versionsOf(await fleet.listClaimed())).toEqual(versionsOf(claimed));
    if (type === 'InplaceUpdate') expect(after.map(readAddress)).toEqual(before.map(readAddress));
    const { status } = await ns.untilReady('match');
    expect(status).toMatchObject({ replicas: 8, updatedReplicas: 8, fleet: { free: 8, claimed: 4 } });
    expect(status?.fleet?.revisions).toContainEqual({ name: status?.currentRevision, free: 8, claimed: 0 });

    // Neither an old server that exits nor one that is released starts another rollout.
    const { runId } = await fixture.temporalClient.workflow.getHandle(ns.rolloutId('match')).describe();
    await fleet.exit(claimed[0]!);
    await fleet.unclaim(claimed[1]!);
    await Promise.all(claimed.slice(0, 2).map(fleet.untilGone));
    await ns.kubectl('scale', 'gd/match', '--replicas=0');
    await ns.untilPods({ 'game:1': 2 });
    expect(versionsOf(await fleet.listClaimed())).toEqual(versionsOf(claimed.slice(2)));
    expect(await fixture.temporalClient.workflow.getHandle(ns.rolloutId('match')).describe()).toMatchObject({ runId });
  });

  it('keeps an expired claim while its hook reports players', async () => {
    const hook = matchHook('/expired');
    await using fleet = await openFleet(
      fixture,
      { replicas: 1, fleet: { maxPods: 5, claimSeconds: 1 }, ...DRAIN },
      hook.template,
    );
    const pod = await fleet.claim();
    await hook.untilAsked(2);
    await fleet.ns.untilReady('match');
    expect(uidsOf(await fleet.listClaimed())).toEqual(uidsOf([pod]));
    hook.end();
    await fleet.untilGone(pod);
    await fleet.untilFree({ 'game:1': 1 });
  });
});

if (IS_FULL)
  describe.concurrent('a fleet, in the full tier', () => {
    it('withdraws its canary on an abort, and lets the matches on it finish', async () => {
      await using fleet = await openFleet(fixture, { replicas: 4, ...canary([{ partition: '50%' }, { pause: {} }]) });
      const { ns } = fleet;
      await ns.untilReady('match');
      await ns.setImage('match', 'game:2');
      await ns.untilReason('match', 'Paused', 'PausedByCanaryPauseStep');
      const onCanary = await fleet.claim((pod) => imageOf(pod) === 'game:2');
      await fleet.untilFree({ 'game:1': 2, 'game:2': 2 });
      await ns.signal(ns.rolloutId('match'), 'abort');
      await fleet.untilFree({ 'game:1': 4 });
      await ns.untilReason('match', 'Progressing', 'RolloutAborted');
      expect(versionsOf(await fleet.listClaimed())).toEqual(versionsOf([onCanary]));
      await fleet.unclaim(onCanary);
      await fleet.untilGone(onCanary);
    });

    it('keeps its canaryReplicas free during a pause, while they are claimed', async () => {
      await using fleet = await openFleet(fixture, { replicas: 3, ...canary([{ canaryReplicas: 1 }, { pause: {} }]) });
      await fleet.ns.untilReady('match');
      await fleet.ns.setImage('match', 'game:2');
      await fleet.ns.untilReason('match', 'Paused', 'PausedByCanaryPauseStep');
      for (const image of ['game:2', 'game:1', 'game:2']) {
        await fleet.untilFree({ 'game:1': 2, 'game:2': 1 });
        await fleet.claim((pod) => imageOf(pod) === image);
      }
      await fleet.untilFree({ 'game:1': 2, 'game:2': 1 });
    });

    it('keeps offering the stable revision while the new one does not start', async () => {
      await using fleet = await openFleet(fixture, { replicas: 4, updateStrategy: { maxUnavailable: 1 } });
      await fleet.ns.untilReady('match');
      await fleet.ns.setImage('match', 'game:404');
      await fleet.untilFree({ 'game:1': 3 });
      for (let count = 0; count < 8; count += 1) expect(imageOf(await fleet.claim())).toBe('game:1');
      await fleet.untilFree({ 'game:1': 3 });
    });

    it('stops at maxPods, and passes no rollout while there is no room for it', async () => {
      await using fleet = await openFleet(fixture, { replicas: 2, fleet: { maxPods: 3 } });
      const { ns } = fleet;
      const claimed = [await fleet.claim(), await fleet.claim(), await fleet.claim()];
      expect(await ns.untilReason('match', 'Ready', 'FleetFull')).toContain('spec.fleet.maxPods is 3');
      await ns.setImage('match', 'game:2');
      await ns.patch('match', { spec: { fleet: { maxPods: 1 } } });
      await ns.untilReason('match', 'Progressing', 'RolloutInProgress');
      expect(versionsOf(await ns.pods())).toEqual(versionsOf(claimed));
      for (const pod of claimed) await fleet.exit(pod);
      await fleet.untilFree({ 'game:2': 1 });
      expect(await ns.rolloutResult('match')).toMatchObject({ outcome: 'Completed' });
    });

    it('offers a released pod again, and keeps its matches when spec.fleet is removed', async () => {
      await using fleet = await openFleet(fixture, { replicas: 2, fleet: { maxPods: 2 } });
      const first = await fleet.claim();
      await fleet.unclaim(first);
      const again = await fleet.claim((pod) => nameOf(pod) === nameOf(first));
      await fleet.ns.patch('match', { spec: { fleet: null, replicas: 1 } });
      await fleet.untilFree({});
      await fleet.ns.setImage('match', 'game:2');
      await fleet.ns.untilPods({ 'game:1': 1, 'game:2': 1 });
      expect(versionsOf(await fleet.listClaimed())).toEqual(versionsOf([again]));
    });

    it('leaves safe-to-evict to a template that comes to have it, and keeps its pods', async () => {
      await using fleet = await openFleet(fixture, { replicas: 2, updateStrategy: { type: 'InplaceUpdate' } });
      const before = await fleet.untilFree({ 'game:1': 2 });
      const annotate = async (value: string | null, expected: string | undefined) => {
        await fleet.ns.patch('match', {
          spec: { template: { metadata: { annotations: { [SAFE_TO_EVICT_ANNOTATION]: value } } } },
        });
        await fleet.ns.untilReady('match');
        await fleet.ns.eventually(
          `both free pods have ${expected}`,
          async () => (await fleet.listFree()).filter((pod) => safeToEvictOf(pod) === expected).length === 2,
        );
      };
      await annotate('false', 'false');
      await annotate(null, undefined);
      expect(uidsOf(await fleet.listFree())).toEqual(uidsOf(before));
    });

    it('prewarms, and then updates its free pods', async () => {
      const annotations = { 'imageloader.webhook.bkbcs.tencent.com': 'true' };
      await using fleet = await openFleet(fixture, { replicas: 3, annotations });
      const pod = await fleet.claim();
      await fleet.ns.setImage('match', 'game:2');
      await fleet.untilFree({ 'game:2': 3 });
      expect(await fleet.ns.rolloutResult('match')).toMatchObject({ outcome: 'Completed' });
      expect(versionsOf(await fleet.listClaimed())).toEqual(versionsOf([pod]));
      await fleet.ns.untilEvent('ImageLoaded');
    });
  });

if (IS_FULL)
  describe.concurrent('host ports', () => {
    it('repeat across nodes, and an exhausted range has a reason', async () => {
      const ns = await fixture.namespace('ports');
      await ns.apply(gameDeployment('lobby', { replicas: 7, ...hostPortsFrom(22_000, 2) }));
      await ns.eventually('six pods run', async () => (await ns.pods()).filter(readAddress).length === 6);
      expect(await ns.untilReason('lobby', 'Ready', 'HostPortUnavailable')).toContain('"players" in spec.hostPorts');
      const running = (await ns.pods()).filter(readAddress);
      await ns.patch('lobby', { spec: { hostPorts: hostPortsFrom(22_000, 3).hostPorts } });
      expect(uidsOf(await ns.untilPods({ 'game:1': 7 }))).toEqual(expect.arrayContaining(uidsOf(running)));
    });

    it('can be added without a restart, and a wrong name is refused', async () => {
      const ns = await fixture.namespace('ports');
      const { hostPorts, container } = hostPortsFrom(22_100, 10);
      await ns.apply(gameDeployment('lobby', { replicas: 1, container }));
      const before = await ns.untilPods({ 'game:1': 1 });
      const typo = { hostPorts: [{ ...hostPorts[0], name: 'player' }] };
      await expect(ns.patch('lobby', { spec: typo })).rejects.toThrow('spec.hostPorts[0].name');
      await ns.patch('lobby', { spec: { replicas: 2, hostPorts } });
      expect(uidsOf(await ns.untilPods({ 'game:1': 2 }))).toEqual(expect.arrayContaining(uidsOf(before)));
      await ns.untilReady('lobby');
    });
  });

if (IS_FULL)
  describe.concurrent('a workload without a fleet', () => {
    it('runs the post-update hook when its scale-in is canceled', async () => {
      const ns = await fixture.namespace('undo');
      const hook = matchHook('/undo-drain');
      fixture.target.respond('/undo', () => ({ value: 0 }));
      const undo = { postInplaceUpdateStrategy: { hook: { templateName: 'undo' } } };
      await ns.apply(hook.template, hookTemplate('undo', `${fixture.target.origin}/undo`));
      await ns.apply(gameDeployment('lobby', { replicas: 2, ...DRAIN, ...undo }));
      const before = await ns.untilPods({ 'game:1': 2 });
      await ns.kubectl('scale', 'gd/lobby', '--replicas=1');
      await hook.untilAsked(1);
      await ns.kubectl('scale', 'gd/lobby', '--replicas=2');
      await ns.eventually('the post-update hook is called', () => fixture.target.requestCount('/undo') > 0);
      await ns.untilReady('lobby');
      expect(uidsOf(await ns.pods())).toEqual(uidsOf(before));
    });

    it.each(['GameDeployment', 'GameStatefulSet'] as const)(
      'keeps Karpenter from a %s that tolerates its taint, once it has a hook',
      async (kind) => {
        const ns = await fixture.namespace('karpenter');
        const apply = (spec: object) =>
          ns.apply(aManifest('lobby', { kind, spec, podSpec: { tolerations: [{ operator: 'Exists' }] } }));
        const read = async () =>
          (await ns.pods()).map(({ metadata }) => metadata.annotations?.[DO_NOT_DISRUPT_ANNOTATION]);
        await apply({ replicas: 1 });
        const before = await ns.untilPods({ 'game:1': 1 });
        expect(await read()).toEqual([undefined]);
        await apply({ replicas: 1, ...DRAIN });
        await ns.eventually('the pod has the annotation', async () => (await read()).join() === 'true');
        expect(uidsOf(await ns.pods())).toEqual(uidsOf(before));
      },
    );

    it('replaces the pods of a workload that gets spec.fleet, and offers only the new ones', async () => {
      const ns = await fixture.namespace('fleet-added');
      await ns.apply(gameDeployment('lobby', { replicas: 2 }));
      const before = await ns.untilPods({ 'game:1': 2 });
      await ns.untilReady('lobby');
      // Timestamps are whole seconds.
      const createdMs = Math.max(...before.map(({ metadata }) => Date.parse(metadata.creationTimestamp!)));
      await expect.poll(() => Date.now()).toBeGreaterThan(createdMs + 1_000);
      await ns.patch('lobby', { spec: { fleet: { maxPods: 4 } } });
      await ns.until('two pods are free', 'lobby', ({ status }) => status?.fleet?.free === 2);
      const after = uidsOf(await ns.untilPods({ 'game:1': 2 }));
      expect(uidsOf(before).filter((uid) => after.includes(uid))).toEqual([]);
    });

    it('a scale-in keeps the only pod that has a cost', async () => {
      const ns = await fixture.namespace('cost');
      await ns.apply(gameDeployment('lobby', { replicas: 2 }));
      const [busy] = (await ns.untilPods({ 'game:1': 2 })).map(nameOf);
      await ns.kubectl('annotate', 'pod', busy!, 'controller.kubernetes.io/pod-deletion-cost=100');
      await ns.kubectl('scale', 'gd/lobby', '--replicas=1');
      expect((await ns.untilPods({ 'game:1': 1 })).map(nameOf)).toEqual([busy]);
    });

    it('replaces servers that succeed after serving, without a backoff', async () => {
      const ns = await fixture.namespace('served');
      // The replacements never become available, so a backoff would never be reset, and would grow to minutes.
      await ns.apply(gameDeployment('lobby', { replicas: 1, image: 'game:404' }));
      const [startedAt, lastTransitionTime] = ['2026-01-01T10:00:00Z', '2026-01-01T10:30:00Z'];
      const state = { terminated: { exitCode: 0, startedAt } };
      const status = {
        phase: 'Succeeded',
        conditions: [{ type: 'Ready', status: 'False', lastTransitionTime }],
        containerStatuses: [{ name: 'game', image: 'game', imageID: '', ready: false, restartCount: 0, state }],
      };
      const seen = new Set<string>();
      while (seen.size < 9) {
        const name = await ns.eventually('a new pod exists', async () =>
          (await ns.pods()).map(nameOf).find((each) => !seen.has(each)),
        );
        seen.add(name!);
        await ns.kubectl(
          'patch',
          'pod',
          name!,
          '--subresource=status',
          '--type=merge',
          '-p',
          JSON.stringify({ status }),
        );
      }
      expect((await ns.events()).map(({ reason }) => reason)).not.toContain('PodsFailing');
    });
  });
