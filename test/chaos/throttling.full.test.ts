/** A share of all requests is rejected with 429. The test prints how long each operation takes. */
import { expect, onTestFinished, test } from 'vitest';
import { eventually } from '../support/eventually.ts';
import { setUpChaos } from './fixture.ts';
import { seededChance } from './seeded.ts';

const context = setUpChaos({ HOLDFAST_LOG_LEVEL: 'info' });

const REPLICAS = 100;

async function timeSeconds(work: () => Promise<unknown>): Promise<string> {
  const startedAt = performance.now();
  await work();
  return ((performance.now() - startedAt) / 1000).toFixed(1);
}

test.each([0, 25, 50])(
  'pods are created, rolled and replaced while %i percent of requests are rejected',
  async (percent) => {
    const { fixture, operator } = context;
    const strategy = { type: 'RollingUpdate', maxUnavailable: 25, maxSurge: 0 } as const;
    const workload = fixture.defineWorkload({ replicas: REPLICAS, strategy: { ...strategy, canary: { steps: [] } } });
    const { current } = operator.controller;
    await eventually('the controller leads', () => current.lines.some((line) => line.includes('became leader')));
    const firstLine = current.lines.length;
    const isRejected = seededChance('throttling', percent / 100);
    const requests = { all: 0, rejected: 0, lists: 0, watches: 0 };
    onTestFinished(() => operator.proxy.reset());
    operator.proxy.throttle(({ kind, resource, name, query }) => {
      requests.all += 1;
      if (kind === 'read' && resource === 'pods' && name === undefined && !query.has('dryRun')) requests.lists += 1;
      if (query.has('sendInitialEvents')) requests.watches += 1;
      if (!isRejected()) return false;
      requests.rejected += 1;
      return true;
    });

    const create = await timeSeconds(() => workload.create().then(() => workload.waitForPods(1)));
    await workload.waitUntilSettled(1);
    const roll = await timeSeconds(() => workload.setImage(2).then(() => workload.waitForPods(2)));
    const [pod] = await workload.waitUntilSettled(2);
    const replace = await timeSeconds(() => workload.evict(pod!).then(() => workload.waitForPods(2)));
    await workload.waitUntilSettled(2);
    // A stalled machine also ends a term, so workers/leader/throttling.test.ts checks this on a fake clock.
    const lostLeases = current.lines.slice(firstLine).filter((line) => line.includes('stopped leading')).length;
    console.log(`${percent} % rejected: create ${create} s, roll ${roll} s, replace ${replace} s`, {
      ...requests,
      lostLeases,
    });

    const warnings = ['events', `--namespace=${workload.namespace}`, '--field-selector=type=Warning', '--no-headers'];
    expect(await fixture.kubectl('get', ...warnings)).toBe('');
    expect(requests.rejected > 0).toBe(percent > 0);
    expect(requests.watches, 'no cache is filled again').toBe(0);
    await fixture.assertInvariants();
  },
);
