import { expect, test } from 'vitest';
import type { GameStatefulSet } from '../../crds/game-stateful-set.ts';
import type { ControllerRevision } from '../../crds/kubernetes.ts';
import { aGameStatefulSet } from '../../test/support/fixtures/stateful-sets.ts';
import { warnAboutWorlds } from './worlds.ts';

const set = aGameStatefulSet({ replicas: 2, volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: {} }] });
Object.assign(set.spec.template.spec.containers[0]!, { volumeMounts: [{ name: 'data', mountPath: '/data' }] });
const status = { currentRevision: 'r1', updateRevision: 'r2', newerWorlds: [{ revision: 'r2', ordinals: '1' }] };
const recorded = ['r1', 'r2'].map((name) => ({ metadata: { name } }) as ControllerRevision);
const warn = (toRevision: string, applied: GameStatefulSet = set) =>
  warnAboutWorlds({ ...set, status }, applied, recorded, { state: 'starts', fromRevision: 'r1', toRevision });

test('a revert names the worlds that go back, and a new version does not', () => {
  expect(warn('r1')).toEqual([expect.stringContaining('This starts r1 on the claim data-lobby-1.')]);
  expect([warn('r2'), warn('r3')]).toEqual([[], []]);
});

test('a canary that aborts by itself is told that it may only pause', () => {
  const spec = { ...set.spec, updateStrategy: { canary: { progressDeadlineAbort: true } } };
  expect(warn('r3', { ...set, spec })).toEqual([expect.stringMatching(/only pauses.*data-lobby-0, .*data-lobby-1/)]);
});
