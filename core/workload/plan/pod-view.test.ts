import { expect, it } from 'vitest';
import { aPod, NOW, planInput } from '../../../test/support/fixtures/pods.ts';
import { buildPodViews, type PodView } from './pod-view.ts';
import type { PlanInput } from './types.ts';

const UNRESOLVED = {
  act: 'delete',
  pod: 'lobby-a',
  uid: 'uid-lobby-a',
  resourceVersion: '100',
  outcome: 'unknown',
} as const;

it.each<[string, Partial<PlanInput>, number, Partial<PodView>]>([
  ['its node is lost', { nodes: { 'node-1': { ready: false } } }, 10, { isNodeReady: false }],
  ['a write to it gets no answer', { unresolved: [UNRESOLVED] }, 10, { unresolved: UNRESOLVED }],
  ['minReadySeconds is raised', {}, 30, { isAvailable: false }],
  ['a lagging store dates the plan back', { nowMs: NOW - 15_000 }, 10, { isAvailable: false }],
])('an available pod that has not changed gets a new view if %s', (_, changes, minReadySeconds, want) => {
  const input = planInput({ pods: [aPod('r1', 'lobby-a').readyFor(20_000).build()] });
  const [first] = buildPodViews(input, 10);
  expect(buildPodViews({ ...input, nowMs: NOW + 1_000 }, 10)[0]).toBe(first);
  expect(buildPodViews({ ...input, ...changes }, minReadySeconds)[0]).toMatchObject(want);
});
