import { expect, test } from 'vitest';
import type { PodChange } from '../../test/support/fixtures/matches.ts';
import { NOW } from '../../test/support/fixtures/pods.ts';
import {
  at,
  aWorldPod,
  deleted,
  exited,
  withSidecar,
  withWriter,
} from '../../test/support/fixtures/stopping-worlds.ts';
import { describeLostSave, findLostSave, findSlowStop, judgeEnd } from './game-end.ts';

const JUST_STARTED = { startedAt: at(-3) };
const afterCrash: PodChange = ({ status }) => {
  status!.containerStatuses![0]!.lastState = { terminated: { exitCode: 1 } };
};

test.each<[string, string | undefined, PodChange[]]>([
  ['a game that still runs', undefined, []],
  ['exit code 0', 'clean', [exited(0, 5)]],
  ['an end by SIGTERM', 'clean', [exited(143, 0)]],
  ['an end by SIGINT', 'clean', [exited(130, 0)]],
  ['exit code 1', 'failed', [exited(1, 0)]],
  ['exit code 1 on a node whose clock is behind', 'failed', [exited(1, -3)]],
  ['exit code 1 of a new game', 'failed', [exited(1, 0, JUST_STARTED)]],
  ['exit code 1 long after a crash', 'failed', [afterCrash, exited(1, 0)]],
  ['an OOM kill', 'failed', [exited(137, 600, { reason: 'OOMKilled' })]],
  ['a SIGKILL at the end of the period', 'killed', [exited(137, 600)]],
  ['a game that was down', undefined, [exited(1, -30)]],
  ['a game that has just crashed at its start', undefined, [exited(1, -1, JUST_STARTED)]],
  ['a crash after SIGTERM, which looks like a failed save', 'failed', [afterCrash, exited(1, 1, JUST_STARTED)]],
  ['a lost container', undefined, [exited(137, 600, { reason: 'ContainerStatusUnknown' })]],
  ["a sidecar's kill", 'clean', [withSidecar('logs'), exited(0, 1), exited(137, 600, {}, 'logs')]],
  ["a second writer's kill", 'killed', [withWriter('sync'), exited(1, 1), exited(137, 600, {}, 'sync')]],
  ['a second writer that still runs', undefined, [withWriter('sync'), exited(0, 1)]],
])('in a deletion, %s is %s', (_, verdict, changes) => {
  expect(judgeEnd(aWorldPod(deleted(), ...changes))?.verdict).toBe(verdict);
});

test('a failure is a lost save only with a world, and its Warning names the exit code', () => {
  const pod = aWorldPod(deleted(), exited(28, 1));
  expect(describeLostSave(findLostSave(pod)!)).toEqual({
    reason: 'SaveFailed',
    message: expect.stringContaining('Container game of pod lobby-a exited with code 28 in its deletion'),
  });
  expect(findLostSave({ ...pod, spec: { ...pod.spec, volumes: [] } })).toBeUndefined();
});

test('a stop is slow after 30 s, until the game has exited', () => {
  expect(findSlowStop(aWorldPod(deleted()))).toEqual({
    fromMs: NOW + 30_000,
    message: expect.stringMatching(/container game ignores SIGTERM.*"exec"/),
  });
  expect([findSlowStop(aWorldPod()), findSlowStop(aWorldPod(deleted(), exited(0, 1)))]).toEqual([undefined, undefined]);
});
