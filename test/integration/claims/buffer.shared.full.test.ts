/** A fleet refills its buffer, although some of its pods never start. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { getHostPorts } from '../../../core/pods/host-ports.ts';
import { findCondition } from '../../../core/util/conditions.ts';
import { variants } from '../../support/tier.ts';
import { GameFixture } from '../game-deployment/fixture.ts';
import { imageOf } from '../game-deployment/game-namespace.ts';
import { failPods, SLOW_START } from './failing-starts.ts';
import { openFleet } from './fleet-namespace.ts';

let fixture: GameFixture;
beforeAll(async () => {
  fixture = await GameFixture.join();
});
afterAll(() => fixture?.close());

describe.concurrent('the buffer', () => {
  it('keeps the stable revision and its room while it is empty, and runs the steps once it is not', async () => {
    const canary = { steps: [{ canaryReplicas: '25%' }, { pause: {} }], progressDeadlineAbort: true };
    const spec = { replicas: 3, fleet: { maxPods: 30, claimsPerPod: 8 }, updateStrategy: { canary } };
    await using fleet = await openFleet(fixture, spec);
    const { ns } = fleet;
    const claim = async (id: string) =>
      JSON.parse((await fixture.holdfast(['claim', 'gd/match', '-n', ns.name, `--id=${id}`, '--output=json'])).stdout)
        .pod;
    await fleet.untilFree({ 'game:1': 3 });
    const server = await claim('first');
    await ns.patch('match', { spec: { replicas: 0 } });
    await fleet.untilFree({});
    await ns.setImage('match', 'game:2');
    await ns.untilReason('match', 'Paused', 'ScaledToZero');
    expect(await claim('second')).toBe(server);

    await ns.patch('match', { spec: { replicas: 4 } });
    await ns.untilReason('match', 'Paused', 'PausedByCanaryPauseStep');
    await fleet.untilFree({ 'game:1': 3, 'game:2': 1 });
  });

  // With no pod left, the rollback needs no rollout.
  it.each(variants([0, 1]))(
    'does not wait for the failures of the revision that a rollback replaces (%i matches)',
    async (matches) => {
      await using fleet = await openFleet(fixture, { replicas: 4, podAnnotations: SLOW_START });
      const { ns } = fleet;
      await fleet.untilFree({ 'game:1': 4 });
      if (matches > 0) await fleet.claim();
      await ns.setImage('match', 'game:2');
      await ns.rolloutResult('match');
      await fleet.untilFree({ 'game:2': 4 });
      await using _kubelet = failPods(fixture, ns, (pod) => imageOf(pod) === 'game:2');

      const nextAttemptOf = (message = '') => Date.parse(/next one is at (\S+)\./.exec(message)?.[1] ?? '');
      const { status } = await ns.until('the status names a long wait', 'match', ({ status }) => {
        return nextAttemptOf(findCondition(status?.conditions, 'Ready')?.message) > Date.now() + 10_000;
      });
      const { message } = findCondition(status?.conditions, 'Ready')!;
      expect(message).toContain('exited with code 1');
      // Not `holdfast rollback`: on a busy machine, starting the CLI can take as long as that wait.
      await ns.setImage('match', 'game:1');
      const created = (await fleet.untilFree({ 'game:1': 4 })).map(({ metadata }) =>
        Date.parse(metadata.creationTimestamp!),
      );
      expect(Math.max(...created)).toBeLessThan(nextAttemptOf(message));
    },
  );

  it('gets other host ports than those that foreign pods have on every node', async () => {
    await using fleet = await openFleet(fixture, { replicas: 0 });
    const { ns } = fleet;
    const taken = [24_301, 24_302, 24_303];
    const { items } = JSON.parse(await ns.kubectl('get', 'nodes', '-o', 'json'));
    const containers = [
      { name: 'agent', image: 'agent:1', ports: taken.map((port) => ({ containerPort: port, hostPort: port })) },
    ];
    for (const { metadata } of items)
      await ns.apply({
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: { name: `agent-${metadata.name}` },
        spec: { nodeName: metadata.name, containers },
      });
    const game = { name: 'game', image: 'game:1', ports: [{ name: 'players', containerPort: 7000 }] };
    const hostPorts = [{ name: 'players', from: 24_300, to: 24_304 }];
    await ns.patch('match', { spec: { replicas: 2, hostPorts, template: { spec: { containers: [game] } } } });
    await fleet.untilFree({ 'game:1': 2 });
    // From here on, the taken numbers are the least used ones.
    const claimed = [await fleet.claim(), await fleet.claim()];
    const numbers = [...claimed, ...(await fleet.untilFree({ 'game:1': 2 }))].map((pod) => getHostPorts(pod).players);
    expect(numbers.filter((port) => taken.includes(port!))).toEqual([]);
  });
});
