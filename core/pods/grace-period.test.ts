import { expect, it } from 'vitest';
import type { PodTemplateSpec } from '../../crds/kubernetes.ts';
import { aWorkload } from '../../test/support/fixtures/pods.ts';
import { conflictsWithRevision, matchesDryRunPod } from '../revisions/match-pod-template.ts';
import { findLongerGrace } from './grace-period.ts';
import { newPod } from './new-pod.ts';

const templateWith = (seconds?: number, readOnly = false): PodTemplateSpec => ({
  spec: {
    ...(seconds !== undefined && { terminationGracePeriodSeconds: seconds }),
    volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'world' } }],
    containers: [{ name: 'game', image: 'game:1', volumeMounts: [{ name: 'data', mountPath: '/data', readOnly }] }],
  },
});
const podOf = (template: PodTemplateSpec, wanted = template) =>
  newPod(aWorkload({ template: wanted }), { name: 'r1', number: 1, template }, 'lobby-a');

it.each([
  [undefined, undefined, 600],
  [0, 0, 0],
  [30, 30, 30],
  // These two pairs share a revision.
  [undefined, 30, 30],
  [30, undefined, 600],
  [undefined, 90, 600],
  [90, undefined, 90],
])('with %s s in its revision and %s s in the workload, a pod with a volume gets %s s', (recorded, wanted, seconds) => {
  expect(podOf(templateWith(recorded), templateWith(wanted)).spec.terminationGracePeriodSeconds).toBe(seconds);
});

it('a pod that only reads its claim keeps the default of Kubernetes', () => {
  const template = templateWith(undefined, true);
  expect(podOf(template).spec).not.toHaveProperty('terminationGracePeriodSeconds');
  expect(findLongerGrace(aWorkload({ template }), podOf(template))).toBeUndefined();
});

it.each([
  [undefined, 600],
  [90, 90],
  [30, undefined],
  [5, undefined],
])('with %s s in the template, the deletion of a pod with 30 s asks for %s', (wanted, seconds) => {
  expect(findLongerGrace(aWorkload({ template: templateWith(wanted) }), podOf(templateWith(30)))).toBe(seconds);
});

it.each([
  [30, true],
  [600, true],
  [90, false],
])('a pod with %s s and no revision matches a template without a period: %s', (seconds, isMatch) => {
  const template = templateWith();
  const [workload, pod] = [aWorkload({ template }), podOf(templateWith(seconds))];
  expect(conflictsWithRevision(workload, { name: 'r1', number: 1, template }, pod)).toBe(false);
  expect(matchesDryRunPod(workload, podOf(template), pod)).toBe(isMatch);
});
