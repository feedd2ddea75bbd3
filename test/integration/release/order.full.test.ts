/** The order of a release, as the API server's audit log shows it. */
import { describe, expect, test } from 'vitest';
import type { Release } from '../../../crds/release/release.ts';
import type { Stage } from '../../../crds/release/stage.ts';
import { type AuditEvent, readAuditLog } from '../../support/audit/audit-log.ts';
import { findUpdateStarts, type OrderRule } from '../../support/audit/release-order.ts';
import { eventually } from '../../support/eventually.ts';
import { useOperator } from '../../support/operator.ts';
import type { Shard, ShardOptions } from './shard.ts';
import { closedWindow, forAll, ring, type Servers, ShardNamespace, windowAt } from './shard-namespace.ts';

const MINUTE_MS = 60_000;
const KINDS: ShardOptions[] = [
  {},
  { type: 'RollingUpdate' },
  { kind: 'GameStatefulSet' },
  { kind: 'Deployment' },
  { steps: [{ partition: '50%' }] },
];

/** 5, 20 and 15 members. The names of the last stage sort first, so that name order cannot pass for stage order. */
function fortyMembers(): Record<string, ShardOptions> {
  const ringOf = (index: number): string => (index < 5 ? 'test' : index < 25 ? 'europe' : 'asia');
  const entries = Array.from({ length: 40 }, (_, index) => [
    `${ringOf(index)}-${`${index}`.padStart(3, '0')}`,
    { ...KINDS[index % KINDS.length], ring: ringOf(index) },
  ]);
  return Object.fromEntries(entries);
}

/** The rules that the same pod writes would have broken, had the Release had other stages. */
function findBrokenRules(events: AuditEvent[], namespace: string, stages: Stage[]): OrderRule[] {
  const edited = events.map((event) => {
    if (event.objectRef?.resource !== 'releases') return event;
    const { spec } = event.responseObject as unknown as Release;
    return { ...event, responseObject: { ...event.responseObject, spec: { ...spec, stages } } };
  });
  return [...new Set(findUpdateStarts(edited, namespace).flatMap(({ violations }) => violations))];
}

function testInterruptions(servers: Servers): void {
  test('a new version starts again at the first stage, and admits no more of the old one', async () => {
    const home = await ShardNamespace.create(servers, 'superseded');
    const steps = [{ partition: 1 }, { pause: {} }];
    const shards = await home.addShards({
      a: { ring: 'one' },
      b: { ring: 'two', kind: 'Deployment' },
      c: { ring: 'two', replicas: 2, steps },
      d: { ring: 'two', kind: 'GameStatefulSet' },
    });
    const paused = shards[2]!;
    await forAll(shards, (shard) => shard.editAndWait(2));
    await home.createRelease(2, [ring('one'), ring('two')]);
    await paused.waitForCondition('Paused', 'PausedByCanaryPauseStep');
    for (const shard of shards.slice(1).toReversed()) await shard.editAndWait(3);
    await home.editRelease({ version: '3' });
    await home.waitForRelease('VersionMismatch', 'one');
    await shards[0]!.edit(3);
    await paused.waitForCondition('Paused', 'PausedByCanaryPauseStep');
    await paused.send('resume');
    const { history } = await home.waitForRelease('ReleaseCompleted');
    expect(history).toMatchObject([{ version: '2', outcome: 'Superseded' }]);
    expect(await home.assertOrder()).toEqual(['a=2', 'b=2', 'c=2', 'a=3', 'b=3', 'c=3', 'd=3']);
  });

  test('goes on after maxFailed members have failed, halts at one more, and continues when it recovers', async () => {
    const home = await ShardNamespace.create(servers, 'failures');
    const failing = { ring: 'one', progressDeadlineSeconds: 5 };
    const shards = await home.addShards({
      a: failing,
      b: { ring: 'one' },
      c: { ...failing, kind: 'Deployment' },
      d: { ring: 'one' },
      e: { ring: 'two' },
    });
    await forAll(shards, (shard) => shard.editAndWait(2, shard.options.progressDeadlineSeconds ? 404 : 2));
    await home.createRelease(2, [ring('one', { maxFailed: 1 }), ring('two')]);
    await home.waitForRelease('MembersFailed');
    expect((await home.waitForEvent('shards', 'MembersFailed')).message).toContain('deployment/c');
    await shards[3]!.churn(1);
    expect(await home.assertOrder()).toEqual(['a=404', 'b=2', 'c=404']);
    await shards[2]!.edit(2);
    await home.waitForRelease('ReleaseCompleted');
    expect((await home.assertOrder()).slice(3)).toEqual(['c=2', 'd=2', 'e=2']);
  });
}

function testWaits(servers: Servers): void {
  test('an admitted member outlasts its window, and the next one waits for another', async () => {
    const home = await ShardNamespace.create(servers, 'closing');
    const steps = [{ partition: 1 }, { pause: {} }];
    const shards = await home.addShards({ a: { ring: 'one', replicas: 2, steps }, b: { ring: 'one' } });
    await forAll(shards, (shard) => shard.editAndWait(2));
    const closesAtMs = Math.ceil((Date.now() + 30_000) / MINUTE_MS) * MINUTE_MS;
    const opensAtMs = closesAtMs - 60 * MINUTE_MS;
    await home.createRelease(2, [ring('one', windowAt(opensAtMs))]);
    await shards[0]!.waitForCondition('Paused', 'PausedByCanaryPauseStep');
    const readNext = async (): Promise<string | undefined> =>
      (await home.readRelease()).status?.stages?.[0]?.nextWindowTime;
    const next = await eventually('the window has closed', readNext);
    expect(Date.parse(next)).toBe(opensAtMs + 24 * 60 * MINUTE_MS);
    await shards[0]!.send('resume');
    await shards[0]!.waitForGate('Updated');
    await home.waitForRelease('WaitingForWindow');
    expect(await home.assertOrder()).toEqual(['a=2']);
  });

  test('a release that waits for a window or in a pause adds no history events while members scale', async () => {
    const home = await ShardNamespace.create(servers, 'idle');
    const shards = await home.addShards({
      a: { ring: 'one' },
      b: { ring: 'one', kind: 'Deployment' },
      c: { ring: 'two', kind: 'GameStatefulSet' },
    });
    await forAll(shards, (shard) => shard.editAndWait(2));
    const expectIdle = async (tagOf: (shard: Shard) => number): Promise<void> => {
      const before = [await home.waitUntilIdle(home.releaseId), await home.readRelease()];
      await forAll(shards, (shard) => shard.churn(tagOf(shard)));
      expect([await home.waitUntilIdle(home.releaseId), await home.readRelease()]).toEqual(before);
    };
    await home.createRelease(2, [ring('one', closedWindow()), ring('two')]);
    await home.waitForRelease('WaitingForWindow');
    await expectIdle(() => 1);
    await home.editRelease({ stages: [ring('one', { pause: { duration: 3_600 } }), ring('two')] });
    await home.waitForRelease('PausedByStage');
    await expectIdle(({ options }) => (options.ring === 'one' ? 2 : 1));
    expect(await home.assertOrder()).toEqual(['a=2', 'b=2']);
  });
}

describe('a release in one cluster', () => {
  const flags = ['--deployments=opt-in'];
  const servers = useOperator(
    {
      components: ['kube-controller-manager', 'kube-scheduler', 'kwok', 'temporal'],
      prepare: async () => ({ install: flags, controller: flags }),
    },
    'releases',
  );

  testInterruptions(servers);
  testWaits(servers);

  test('updates 40 workloads by stage, although they are edited in reverse', async () => {
    const home = await ShardNamespace.create(servers, 'many');
    const shards = await home.addShards(fortyMembers());
    const first = ring('test', { maxConcurrent: 2, pause: {} });
    const second = ring('europe', { maxConcurrent: '10%', pause: { duration: 5 } });
    const third = ring('asia', { maxConcurrent: 3 });
    for (const shard of shards.slice(13).toReversed()) await shard.edit(2);
    await home.createRelease(2, [first, { ...second, ...closedWindow() }, third]);
    await home.waitForRelease('VersionMismatch', 'test');
    for (const shard of shards.slice(0, 13).toReversed()) await shard.edit(2);
    await home.waitForRelease('PausedByStage', 'test');
    await forAll(shards.slice(0, 10), (shard) => shard.churn(shard.options.ring === 'test' ? 2 : 1));
    await home.commandRelease('resume', 0);
    await home.waitForRelease('WaitingForWindow', 'europe');
    await forAll(shards.slice(23, 28), (shard) => shard.churn(1));

    // Only the workflow's timer can start the second stage.
    const opensAtMs = Math.ceil((Date.now() + 15_000) / MINUTE_MS) * MINUTE_MS;
    await home.editRelease({ stages: [first, { ...second, ...windowAt(opensAtMs) }, third] });
    const { stages } = await home.waitForRelease('WaitingForWindow', 'europe');
    expect(Date.parse(stages?.[1]?.nextWindowTime ?? '')).toBe(opensAtMs);
    await home.waitForRelease('UpdatingMembers', 'europe');
    await forAll(shards.slice(35), (shard) => shard.churn(1));
    await home.waitForRelease('ReleaseCompleted');
    for (const shard of shards) await shard.waitUntilDone();

    expect((await home.assertOrder()).sort()).toEqual(shards.map(({ name }) => `${name}=2`).sort());
    const events = await readAuditLog(servers.stack.auditLogPath);
    const broken = (...others: Stage[]): OrderRule[] => findBrokenRules(events, home.name, others);
    expect(broken(first, third, second)).toEqual(['stage']);
    expect(broken(first, { ...second, ...windowAt(opensAtMs + MINUTE_MS) }, third)).toEqual(['window']);
    expect(broken(first, second, { ...third, maxConcurrent: 1 })).toEqual(['maxConcurrent']);
  });
});
