import { expect, test } from 'vitest';
import type { Node, Pod } from '../../crds/kubernetes.ts';
import type { PlayerGuard } from '../../crds/player-guard.ts';
import { aWorkload, NOW } from '../../test/support/fixtures/pods.ts';
import { aWorldPod, deleted, exited } from '../../test/support/fixtures/stopping-worlds.ts';
import { addStopping, findUpdateHold, followSaves, type GuardSaves, hashTemplate } from './saves.ts';

const aGuard = (status: GuardSaves = {}) =>
  ({ metadata: { name: 'world', namespace: 'games' }, status }) as PlayerGuard;
const aNode = (status: string) => ({ status: { conditions: [{ type: 'Ready', status }] } }) as Node;

interface Seen {
  terminating?: Pod;
  ended?: Pod;
  template?: string;
  node?: Node;
  afterMs?: number;
  seesEndsSinceMs?: number;
}

function follow(
  known: GuardSaves,
  { terminating, ended, template = 't1', node = aNode('True'), afterMs = 0, seesEndsSinceMs }: Seen,
) {
  const stops = {
    terminating: terminating ? [{ pod: terminating, node, template }] : [],
    ended: ended ? [{ pod: ended, rollout: 't1' }] : [],
    seesEndsSinceMs,
    templates: new Set([template]),
  };
  return followSaves(aGuard(known), stops, NOW + afterMs);
}

const NEXT = aWorldPod(({ metadata }) => Object.assign(metadata, { uid: 'next' }));
const holdOf = (saves: GuardSaves, pod = NEXT) => findUpdateHold(aGuard(saves), pod);
const SAVING = follow({}, { terminating: aWorldPod(deleted()) });
const FAILED = follow({}, { ended: aWorldPod(deleted(), exited(1, 0)) });

test('an update waits for a world that is saving, unless its node is lost', () => {
  expect(holdOf(SAVING)).toContain('lobby-a may still be saving');
  expect(holdOf(follow(SAVING, { terminating: aWorldPod(deleted()), node: aNode('Unknown') }))).toBeUndefined();
});

test.each<[string, Seen, string | undefined]>([
  ['has saved', { ended: aWorldPod(deleted(), exited(0, 599)), afterMs: 601_000 }, undefined],
  ['has failed', { ended: aWorldPod(deleted(), exited(1, 0)) }, 'SaveFailed'],
  ['was killed', { ended: aWorldPod(deleted(), exited(137, 600)) }, 'KilledAfterGracePeriod'],
  ['is found gone in time', { afterMs: 599_000 }, undefined],
  ['is found gone by a new leader', { afterMs: 20_000, seesEndsSinceMs: NOW + 19_000 }, 'KilledAfterGracePeriod'],
  ['is found gone after its period', { afterMs: 601_000 }, 'KilledAfterGracePeriod'],
])('a world that %s', (_, seen, reason) => {
  const { lostSave, stopping } = follow(SAVING, seen);
  expect([lostSave?.reason, stopping]).toEqual([reason, undefined]);
});

test('an allowed update holds the others until the leader sees its stop, or it has not come for 30 s', () => {
  const pod = aWorldPod();
  const allowed = addStopping(aGuard(), pod, aWorkload(), NOW)!;
  expect([holdOf(allowed, pod), holdOf(allowed)]).toEqual([undefined, expect.stringContaining('may still be saving')]);
  const stops = { active: [pod], terminating: [], ended: [], templates: new Set([hashTemplate(aWorkload())]) };
  const after = (ms: number) => followSaves(aGuard(allowed), stops, NOW + ms);
  expect([after(29_000), after(30_000), after(601_000)]).toEqual([allowed, {}, {}]);
});

test('a halt needs only the status, and names the way on', () => {
  expect(holdOf(follow(FAILED, {}))).toMatch(
    /exited with code 1.*new template.*holdfast restart --pod lobby-a -n games/,
  );
});

test('a new template ends a halt, although the end is still remembered', () => {
  expect(holdOf(follow(FAILED, { ended: aWorldPod(deleted(), exited(1, 0)), template: 't2' }))).toBeUndefined();
});

test('a server that is down, or has no world, is not held', () => {
  const withoutWorld = aWorldPod(({ spec }) => (spec.volumes = []));
  expect([holdOf(FAILED, aWorldPod(exited(1, -9))), holdOf(FAILED, withoutWorld)]).toEqual([undefined, undefined]);
});

test("a drain's stop is not followed, because the leader may miss its end", () => {
  const node = { ...aNode('True'), spec: { unschedulable: true } };
  expect(follow({}, { terminating: aWorldPod(deleted()), node }).stopping).toBeUndefined();
});
