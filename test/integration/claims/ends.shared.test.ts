/** The Warnings and the counters of claims, on real servers. The tests report container exits in the kubelet's place. */

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import { afterAll, beforeAll, describe, expect, inject, it } from 'vitest';
import { Game } from '../../../apps/agones-sdk/game.ts';
import { claimIdOf } from '../../../core/claims/end.ts';
import { findCondition } from '../../../core/util/conditions.ts';
import { AGONES_SDK_ACCOUNT } from '../../../crds/api.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { createKubernetesClient } from '../../../kubernetes/client.ts';
import type { PatchBody } from '../../../kubernetes/patches.ts';
import { pods } from '../../../kubernetes/resource-types.ts';
import { retryOnConflict } from '../../../kubernetes/retry-on-conflict.ts';
import { readMetrics } from '../../../tools/devstack/metrics.ts';
import { findPorts } from '../../../tools/devstack/ports.ts';
import { logPathIn } from '../../../tools/devstack/stack-files.ts';
import { writeKubeconfig } from '../../support/claimant.ts';
import { eventually } from '../../support/eventually.ts';
import { IS_FULL, variants } from '../../support/tier.ts';
import { GameFixture } from '../game-deployment/fixture.ts';
import { type GameNamespace, uidsOf } from '../game-deployment/game-namespace.ts';
import { gameDeployment, hookTemplate, type ManifestOverrides } from '../game-deployment/manifests.ts';
import { nameOf, openFleet } from './fleet-namespace.ts';

let fixture: GameFixture;
let metricsUrl: string;
beforeAll(async () => {
  fixture = await GameFixture.join();
  const log = readFileSync(logPathIn(inject('sharedStack').dir, 'controller'), 'utf8');
  metricsUrl = /"url":"(http:\/\/127\.0\.0\.1:\d+)/.exec(log)![1]!;
});
afterAll(() => fixture?.close());

/** The counters of the namespace's fleet that are above 0. Ends are listed by reason. */
async function readCounters(ns: GameNamespace): Promise<Record<string, number>> {
  const series = new RegExp(
    `^holdfast_fleet_(\\w+)_total{namespace="${ns.name}",name="match"(?:,reason="(\\w+)")?} (.*)`,
    'gm',
  );
  const lines = [...(await readMetrics(inject('sharedStack'), metricsUrl)).matchAll(series)];
  return Object.fromEntries(
    lines.filter(([, , , value]) => value !== '0').map(([, name, reason, value]) => [reason ?? name, Number(value)]),
  );
}

const untilCounted = (ns: GameNamespace, counts: Record<string, number>) =>
  eventually(`${ns.name}: the counters are ${JSON.stringify(counts)}`, () => readCounters(ns), {
    until: ({ empty_seconds: _, ...others }) => isDeepStrictEqual(others, counts),
  });

/** kwok restarts the container, unless the pod has a restart delay. */
async function exitContainer(ns: GameNamespace, pod: Pod, name: string, exitCode: number): Promise<void> {
  const index = pod.status!.containerStatuses!.findIndex((each) => each.name === name);
  // A restart in the second of the claim would not end it.
  const finishedAt = new Date(Date.now() + 1_000).toISOString();
  const patch = [
    {
      op: 'replace',
      path: `/status/containerStatuses/${index}/state`,
      value: { terminated: { exitCode, finishedAt } },
    },
    { op: 'replace', path: `/status/containerStatuses/${index}/ready`, value: false },
  ];
  await ns.kubectl('patch', 'pod', nameOf(pod), '--subresource=status', '--type=json', '-p', JSON.stringify(patch));
}

/** A fleet with one free pod that has these containers. The first one has a host port. */
async function openFleetOf(restartPolicy: string, port: number, ...names: string[]) {
  const fleet = await openFleet(fixture, { replicas: 0 });
  const ports = [{ name: 'players', containerPort: 7000 }];
  const containers = names.map((name, index) => ({ name, image: 'game:1', ...(index === 0 && { ports }) }));
  const annotations = restartPolicy === 'Never' ? { 'holdfast.dev/kwok-restart-delay': '1h' } : {};
  const template = { metadata: { annotations }, spec: { restartPolicy, containers } };
  const hostPorts = [{ name: 'players', from: port, to: port + 9 }];
  await fleet.ns.patch('match', { spec: { replicas: 1, hostPorts, template } });
  return fleet;
}

/** Fails if the namespace has more than one. */
async function expectMatchFailed(ns: GameNamespace, pod: Pod, cause: string): Promise<void> {
  expect(await ns.untilEvent('MatchFailed')).toMatchObject({
    type: 'Warning',
    regarding: 'GameDeployment/match',
    note: `The match of claim "${claimIdOf(pod)}" on pod ${nameOf(pod)} failed: ${cause}.`,
  });
}

const expiring = (replicas: number): ManifestOverrides => ({
  replicas,
  fleet: { maxPods: 9, claimSeconds: 1 },
  preDeleteUpdateStrategy: { hook: { templateName: 'empty' } },
});
const pollingHook = (origin: string) =>
  hookTemplate('empty', `${origin}/{{ args.PodName }}`, { interval: '1s', consecutiveSuccessfulLimit: 1 });

describe.concurrent('a match', () => {
  it('begins with Allocate, and a reservation before it is neither counted nor replaced', async ({
    onTestFinished,
  }) => {
    await using fleet = await openFleet(fixture, { replicas: 0 });
    const { ns } = fleet;
    const template = { spec: { restartPolicy: 'Never' } };
    await ns.patch('match', { spec: { replicas: 1, fleet: { agonesSdk: true }, template } });
    const [pod] = (await fleet.untilFree({ 'game:1': 1 })) as [Pod];
    const bound = ['--bound-object-kind=Pod', `--bound-object-name=${nameOf(pod)}`];
    const token = (await ns.kubectl('create', 'token', AGONES_SDK_ACCOUNT, ...bound)).trim();
    const kubeconfigPath = writeKubeconfig(fixture.stack, { namespace: ns.name, name: AGONES_SDK_ACCOUNT }, token);
    const sidecar = createKubernetesClient({ kubeconfigPath });
    onTestFinished(() => sidecar.close());
    const call = (kind: 'reserved' | 'allocated') =>
      retryOnConflict(async () => {
        const game = new Game((await ns.pods())[0]!);
        game.claim(kind);
        await sidecar.patch(pods, pod.metadata, { kind: 'merge', body: game.planPatch(Date.now()) as PatchBody });
      });
    await call('reserved');
    const { status } = await ns.until('the pod is reserved', 'match', (each) => each.status?.fleet?.reserved === 1);
    expect(status).toMatchObject({ fleet: { free: 0, claimed: 1 }, replicas: 0, unavailableReplicas: 0 });
    const types = ['Ready', 'Available'].filter((type) => findCondition(status?.conditions, type, 'True'));
    expect([types, uidsOf(await ns.pods())]).toEqual([['Ready', 'Available'], uidsOf([pod])]);
    expect(await readMetrics(inject('sharedStack'), metricsUrl)).toMatch(
      new RegExp(`namespace="${ns.name}".*state="reserved"} 1`),
    );

    await call('allocated');
    await fleet.untilFree({ 'game:1': 1 });
    await untilCounted(ns, { claims: 1 });
  });

  const policies = variants([
    ['Always', 23_000],
    ['OnFailure', 23_010],
  ] as const);

  it.each(policies)('that crashes gets one Warning, and every end is counted (%s)', async (policy, port) => {
    await using fleet = await openFleetOf(policy, port, 'game');
    const { ns } = fleet;
    await fleet.exit(await fleet.claim());
    await fleet.unclaim(await fleet.claim());
    const pod = await fleet.claim();
    await exitContainer(ns, pod, 'game', 1);
    await untilCounted(ns, { claims: 3, completed: 1, released: 1, failed: 1 });
    await expectMatchFailed(ns, pod, 'container game exited with code 1');

    await ns.patch('match', { spec: { fleet: { maxPods: 1 } } });
    await fleet.claim();
    const { empty_seconds: before = 0 } = await readCounters(ns);
    await ns.eventually('the empty time grows', async () => ((await readCounters(ns)).empty_seconds ?? 0) > before + 1);
    await ns.kubectl('delete', 'gd/match');
    await ns.eventually('the series are removed', async () => Object.keys(await readCounters(ns)).length === 0);
  });

  if (IS_FULL)
    it('that has expired gets a Warning if its server does not answer, and not if it has players', async () => {
      await using fleet = await openFleet(fixture, expiring(2), pollingHook(fixture.target.origin));
      const { ns } = fleet;
      const [busy, hung] = (await fleet.untilFree({ 'game:1': 2 })) as [Pod, Pod];
      fixture.target.respond(`/${nameOf(busy)}`, () => ({ value: 99 }));
      fixture.target.respond(`/${nameOf(hung)}`, () => ({ status: 503 }));
      const long = await fleet.claim((pod) => nameOf(pod) === nameOf(busy));
      await fleet.claim((pod) => nameOf(pod) === nameOf(hung));
      const { note, ...event } = await ns.untilEvent('ClaimUnanswered');
      expect(event).toMatchObject({ type: 'Warning', regarding: 'GameDeployment/match' });
      expect(note).toMatch(new RegExp(`on pod ${nameOf(hung)} .* HTTP status 503`));
      await ns.untilReady('match');

      fixture.target.respond(`/${nameOf(hung)}`, () => ({ value: 0 }));
      await untilCounted(ns, { claims: 2, expired: 1 });
      await ns.kubectl('delete', 'pod', nameOf(busy));
      await expectMatchFailed(ns, long, 'the pod was deleted');
      await ns.untilEvent('ClaimUnanswered');
    });
});

if (IS_FULL)
  describe.concurrent('a match, in the full tier', () => {
    it('gets one Warning for several crashes beside a container that keeps the claim', async () => {
      await using fleet = await openFleetOf('Always', 23_020, 'game', 'logs');
      const { ns } = fleet;
      const pod = await fleet.claim();
      const readClaimed = async () => (await fleet.listClaimed())[0]!;
      const countRestarts = async () => (await readClaimed()).status?.containerStatuses?.[0]?.restartCount;
      for (const restarts of [1, 2]) {
        await exitContainer(ns, pod, 'game', restarts);
        await ns.eventually('the game has restarted', async () => (await countRestarts()) === restarts);
      }
      await ns.kubectl('delete', 'pod', nameOf(pod));
      await untilCounted(ns, { claims: 1, failed: 1 });
      await expectMatchFailed(ns, pod, 'container game exited with code 1');
    });

    it('gets a Warning when a container beside the game crashes for good', async () => {
      await using fleet = await openFleetOf('Never', 23_030, 'game', 'logs');
      const pod = await fleet.claim();
      await exitContainer(fleet.ns, pod, 'logs', 3);
      await expectMatchFailed(fleet.ns, pod, 'container logs exited with code 3');
      expect(uidsOf(await fleet.listClaimed())).toEqual(uidsOf([pod]));
    });

    it("gets only the planner's Warning when its pod fails", async () => {
      await using fleet = await openFleet(fixture, { replicas: 1 });
      const pod = await fleet.claim();
      await fleet.ns.kubectl('annotate', 'pod', nameOf(pod), 'holdfast.dev/kwok-fail=true');
      await fleet.untilGone(pod);
      await untilCounted(fleet.ns, { claims: 1, disrupted: 1 });
      expect((await fleet.ns.untilEvent('MatchFailed')).note).toContain(`Deleted pod ${nameOf(pod)}`);
    });

    it('gets a Warning when its pod is evicted, but not when podsToDelete names it', async () => {
      await using fleet = await openFleet(fixture, { replicas: 2 });
      const { ns } = fleet;
      const [listed, pod] = [await fleet.claim(), await fleet.claim()];
      await ns.patch('match', { spec: { scaleStrategy: { podsToDelete: [nameOf(listed)] } } });
      await fleet.untilGone(listed);
      const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name: nameOf(pod) } };
      await fixture.stack.api('POST', `/api/v1/namespaces/${ns.name}/pods/${nameOf(pod)}/eviction`, eviction);
      await untilCounted(ns, { claims: 2, canceled: 1, disrupted: 1 });
      await expectMatchFailed(ns, pod, 'the pod was evicted (EvictionByEvictionAPI)');
    });

    it.each(['background', 'foreground'])('gets no Warning when its workload is deleted in the %s', async (cascade) => {
      await using fleet = await openFleet(fixture, { replicas: 1 });
      const { ns } = fleet;
      const first = await fleet.claim();
      await ns.kubectl('delete', 'gd/match', `--cascade=${cascade}`);
      await fleet.untilGone(first);
      // A Warning for the first pod would be written before this one's.
      await ns.apply(gameDeployment('match', { replicas: 1, fleet: { maxPods: 9 } }));
      const second = await fleet.claim();
      await ns.kubectl('delete', 'pod', nameOf(second), '--force', '--grace-period=0');
      await expectMatchFailed(ns, second, 'the pod was deleted');
    });

    it('that has expired gets a Warning if its server refuses connections', async () => {
      const { closed } = await findPorts(['closed']);
      await using fleet = await openFleet(fixture, expiring(1), pollingHook(`http://127.0.0.1:${closed}`));
      const pod = await fleet.claim();
      expect((await fleet.ns.untilEvent('ClaimUnanswered')).note).toMatch(new RegExp(`${nameOf(pod)} .*refused`));
    });

    it('that has expired gets a Warning if its server never responds', async () => {
      await using server = createServer(() => {}).listen(0, '127.0.0.1');
      await once(server, 'listening');
      const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
      const polling = { interval: '1s', consecutiveSuccessfulLimit: 1, provider: { web: { url, timeoutSeconds: 2 } } };
      await using fleet = await openFleet(fixture, expiring(1), hookTemplate('empty', url, polling));
      const pod = await fleet.claim();
      const { note } = await fleet.ns.untilEvent('ClaimUnanswered');
      expect(note).toMatch(new RegExp(`${nameOf(pod)} .*no response within 2 s`));
    });
  });
