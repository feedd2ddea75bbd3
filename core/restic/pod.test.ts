import { expect, test } from 'vitest';
import type { LimitRange } from '../../crds/limit-range.ts';
import { type ResticPodInput, renderResticPod } from './pod.ts';

test.for<[string, object, string, string]>([
  ['Backup', {}, '100m', '256Mi'],
  ['Restore', {}, '0m', '0Mi'],
  ['Restore', { type: 'Pod', min: { cpu: '10m' } }, '100m', '0Mi'],
  ['Restore', { type: 'Container', maxLimitRequestRatio: { memory: '10' } }, '0m', '256Mi'],
])('a %s pod under the LimitRange %j requests %s and %s', ([kind, limit, cpu, memory]) => {
  const input = { repository: { metadata: {}, spec: {} }, task: { kind, id: 't' }, runtime: { imagePullSecrets: [] } };
  const pod = renderResticPod(input as unknown as ResticPodInput, [{ spec: { limits: [limit] } } as LimitRange]);
  expect(pod.spec.containers[0]?.resources).toEqual({
    requests: { cpu, memory },
    limits: { cpu: '2000m', memory: '2048Mi' },
  });
});
