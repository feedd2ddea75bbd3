import { expect, test } from 'vitest';
import { plan } from '../../../test/support/fixtures/plans.ts';
import { aPod, aWorkload, NOW, revision } from '../../../test/support/fixtures/pods.ts';
import { newControllerRevision, toRevisions } from '../../revisions/revisions.ts';
import { ROLLOUT_SUMMARY_ANNOTATION } from '../../well-known-keys.ts';
import { planNextStep } from '../in-place/next-step.ts';
import type { Revision } from '../new-pod.ts';
import { keepsProgram } from './aborted-program.ts';
import { withLoader } from './loader-pod.ts';
import { LOADER_CONTAINER, loaderOf } from './loader-status.ts';

const at = (name: string, number: number, day: number) => ({ ...revision(name, number), createdAt: `2026-01-0${day}` });
const [r0, r1, r2, r3] = [at('r0', 1, 1), at('r1', 2, 2), at('r2', 3, 3), at('r3', 4, 3)];
const imageOf = ({ template }: Revision) => template.spec.containers[0]!.image;
const spec = { replicas: 1, updateStrategy: { type: 'HotPatchUpdate', maxUnavailable: 1, maxSurge: 0 } } as const;
const workload = { ...aWorkload(spec), status: { currentRevision: 'r1' } };

function aPatchedPod(createdFrom: Revision, patchedTo: Revision) {
  const plain = aPod(patchedTo.name).build();
  plain.spec.containers[0]!.image = imageOf(createdFrom);
  plain.status!.initContainerStatuses = [{ ...plain.status!.containerStatuses![0]!, name: LOADER_CONTAINER }];
  const config = { container: 'game', paths: ['/rules'], signal: 'SIGHUP' as const };
  const pod = withLoader(plain, config, { script: '', needsRestartProbe: false });
  loaderOf(pod)!.image = imageOf(patchedTo);
  return pod;
}

test.each([
  ['the aborted revision', true, r2, r2, r1],
  ['the reverted revision', true, r2, r2, { ...r1, number: 5 }],
  ['a superseded revision', true, r2, r3, r1],
  ['the stable revision', false, r1, r2, r1],
  ['an earlier revision', false, r0, r2, r1],
  ['an earlier revision that it has been held at', false, r0, r0, r1],
])('a return restarts a pod that was created from %s: %s', (_, restarts, createdFrom, patchedTo, stable) => {
  const [pod, revisions] = [aPatchedPod(createdFrom, patchedTo), [r0, stable, r2, r3]];
  const allowance = { revision: 'r1', partition: 0, paused: false };
  const { moves } = plan({ spec, workload, revisions, pods: [pod], updateRevision: 'r3', allowance });
  expect(moves).toMatchObject([restarts ? { act: 'close-gate' } : { act: 'patch-images', isHot: true }]);
  const change = { from: patchedTo.template, to: stable, isLoadOnly: keepsProgram(workload, revisions, pod, 'r1') };
  const patched = planNextStep(pod, change, NOW).images.map(([name]) => name);
  expect(patched).toEqual(restarts ? [LOADER_CONTAINER, 'game'] : [LOADER_CONTAINER]);
});

const ended = (source: Revision, outcome: string): Revision => {
  const object = newControllerRevision(
    { ...workload, spec: { template: source.template } },
    source.number,
    source.name,
  );
  object.metadata.annotations![ROLLOUT_SUMMARY_ANNOTATION] = JSON.stringify({ outcome });
  return { ...toRevisions([object])[0]!, ...source };
};

test.each<[string, boolean, Revision, Revision, object?]>([
  ['an aborted revision', true, ended(r2, 'Aborted'), r2],
  ['a revision whose rollout has yet to close', true, r2, r2],
  ['a revision that was aborted before the stable one', true, ended(r0, 'Aborted'), r1],
  ['the stable revision', false, r1, r2],
  ['the first revision, which had no rollout', false, r0, r1],
  ['a revision that completed and was rolled back', false, ended(r2, 'Completed'), r1],
  [
    'a revision that passed before it was superseded',
    false,
    ended(r0, 'Superseded'),
    r1,
    { previousRevisions: ['r0'] },
  ],
  ['an aborted revision with the image of the fix', false, { ...ended(r2, 'Aborted'), template: r3.template }, r1],
])('a later version restarts a pod that was created from %s: %s', (_, restarts, createdFrom, patchedTo, status) => {
  const revisions = [r0, r1, r2, r3].map((each) => (each.name === createdFrom.name ? createdFrom : each));
  const [pod, owner] = [
    aPatchedPod(createdFrom, patchedTo),
    { ...workload, status: { ...workload.status, ...status } },
  ];
  const allowance = { revision: 'r3', partition: 0, paused: false };
  const { moves } = plan({ workload: owner, revisions, pods: [pod], updateRevision: 'r3', allowance });
  expect(moves).toMatchObject([restarts ? { act: 'close-gate' } : { act: 'patch-images', isHot: true }]);
  expect(keepsProgram(owner, revisions, pod, 'r3')).toBe(!restarts);
});

test('a pod that 0.9.0 has left with an aborted program is not restarted without an update', () => {
  const [revisions, pods] = [[r1, ended(r2, 'Aborted')], [aPatchedPod(r2, r1)]];
  const allowance = { revision: 'r1', partition: 0, paused: false };
  expect(plan({ workload, revisions, pods, updateRevision: 'r1', allowance }).moves).toEqual([]);
});
