/** Each change of one member causes a plan. These tests count what such a plan does again for the other members. */
import { afterEach, expect, test, vi } from 'vitest';
import { ReleaseScenario, stageOf } from '../../test/support/fixtures/release.ts';
import { planRelease } from './planner.ts';
import type { Member } from './types.ts';

afterEach(() => void vi.restoreAllMocks());

/** The first stage has passed, and half of the second is updated. */
function halfway(perStage: number): ReleaseScenario {
  const names = ['a', 'b'].flatMap((ring) => Array.from({ length: perStage }, (_, index) => `${ring}-${index}`));
  const stages = (limit: number) => [stageOf('a', { maxConcurrent: '100%' }), stageOf('b', { maxConcurrent: limit })];
  const release = new ReleaseScenario(stages(perStage / 2), names).settle().finish();
  return release.editSpec({ stages: stages(1) }).finish();
}

/** The costly steps of the plan that follows the update of one member. */
function countWork(perStage: number) {
  const release = halfway(perStage);
  const work = { labelReads: 0, nameReads: 0, workloadLookups: 0 };
  const counters: Record<string | symbol, keyof typeof work> = { labels: 'labelReads', name: 'nameReads' };
  const get = (member: Member, field: string | symbol): unknown => {
    if (counters[field] !== undefined) work[counters[field]] += 1;
    return Reflect.get(member, field);
  };
  const find = (): undefined => {
    work.workloadLookups += 1;
  };
  const plan = () => {
    const input = release.input();
    input.clusters[0]!.survey = { misconfigured: [], releases: ['shards'], find };
    // An activity reads the Release from the API server.
    return planRelease({ ...input, release: structuredClone(input.release) });
  };
  release.members = release.members.map((member) => new Proxy(member, { get }));
  plan();
  release.set(release.named('Updating'), { state: 'Updated', gate: 'Updated' });
  Object.assign(work, { labelReads: 0, nameReads: 0, workloadLookups: 0 });
  const [serialize, formatTime] = [vi.spyOn(JSON, 'stringify'), vi.spyOn(Date.prototype, 'toISOString')];
  const { commands } = plan();
  const calls = { serializations: serialize.mock.calls.length, formattedTimes: formatTime.mock.calls.length };
  vi.restoreAllMocks();
  return { ...work, ...calls, verbs: commands.map(({ spec }) => spec.verb) };
}

test('a plan matches, orders, looks up and serializes no more at ten times the members', () => {
  const small = countWork(4);
  expect(small.verbs).toEqual(['admit']);
  expect(countWork(40)).toEqual(small);
});

test('a plan shares the stored records that it does not change, and modifies none', () => {
  const release = halfway(4);
  const stored = (release.status.revisions ?? []).map((record) => Object.freeze(record));
  const { revisions = [] } = planRelease(release.editMember('b-3', '2', 'r1').input()).status;
  expect(revisions.filter((record) => !stored.includes(record))).toMatchObject([{ member: 'b-3', reverted: {} }]);
});

test('an unchanged member follows an edit of the selectors', () => {
  const release = new ReleaseScenario([stageOf('a'), stageOf('b')], ['a-1', 'b-1', 'b-2']).settle();
  const selector = { matchExpressions: [{ key: 'ring', operator: 'Exists' as const }] };
  release.editSpec({ stages: [stageOf('a', { selector }), stageOf('b')] }).settle();
  expect(release.status.stages?.map(({ members }) => members)).toEqual([3, 0]);
});
