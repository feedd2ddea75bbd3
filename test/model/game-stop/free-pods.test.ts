/** A fleet's scale-in counts only the pods that a matchmaker could claim. */
import { expect, it } from 'vitest';
import { planByKind } from '../../../activities/workload/kinds.ts';
import { isFree, isOffered } from '../../../core/claims/claim.ts';
import type { PlanInput } from '../../../core/workload/plan/types.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { iso } from '../../support/fixtures/pods.ts';
import { merge } from '../../support/strategic-merge.ts';
import type { Draw } from './draw.ts';
import { start } from './script.ts';

/** Scales a settled fleet in to `replicas`, of which one must stay free. Returns how many free pods the first plan leaves. */
async function countLeft(features: Partial<Draw>, replicas: number, patches: (nowMs: number) => object[]) {
  const script = await start({ kind: 'fleet', ...features }, patches(0).length, {
    updateStrategy: { maxUnavailable: replicas - 1, maxSurge: 1 },
  });
  let input!: PlanInput;
  script.holdfast.onWave = (seen) => {
    input = seen;
  };
  await script.holdfast.step();
  expect(input.pods.every(isOffered)).toBe(true);
  const pods = input.pods.map((pod, index) => merge(pod, patches(input.nowMs)[index]!) as Pod);
  const { moves } = planByKind({
    ...input,
    pods,
    // Only during its rollout does a silent pod stay in the buffer.
    stableRevision: 'r2',
    workload: merge(input.workload, { spec: { replicas } }),
  } as PlanInput);
  return pods.filter((pod) => isFree(pod) && !moves.some((move) => move.pod === pod.metadata.name)).length;
}

const NOT_OFFERED = { metadata: { labels: { 'holdfast.dev/state': null } } };

it('a silent pod that is still offered makes no room', async () => {
  const silent = {
    metadata: { labels: { 'holdfast.dev/players': 'silent' }, annotations: { 'holdfast.dev/was-empty': 'true' } },
  };
  expect(await countLeft({}, 1, () => [{}, silent])).toBe(1);
});

it('a free pod that has just reloaded its files is not spare', async () => {
  const reloaded = (nowMs: number) => {
    const state = { revision: 'r1', updateTimestamp: iso(nowMs), delivery: { step: 'resync', untilMs: nowMs } };
    return { metadata: { annotations: { 'inplace-update-state': JSON.stringify(state) } } };
  };
  const features = { players: 'none', config: 'reload', minReady: 6 } as const;
  expect(await countLeft(features, 2, (nowMs) => [reloaded(nowMs), NOT_OFFERED, NOT_OFFERED])).toBe(1);
});
