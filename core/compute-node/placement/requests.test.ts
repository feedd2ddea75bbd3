import { expect, test } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import { allocatableOf, podRequests } from './requests.ts';

const container = (cpu?: string, memory?: string) => ({ name: 'c', resources: { requests: { cpu, memory } } });
const sidecar = (cpu: string, memory: string) => ({ ...container(cpu, memory), restartPolicy: 'Always' });
const pod = (spec: object, status: object = {}): Pod => ({
  metadata: { name: 'pod' },
  spec: { containers: [container('100m', '100Mi')], ...spec },
  status,
});

test.each<[string, Pod, number, number]>([
  ['no requests', pod({ containers: [{ name: 'c' }] }), 0, 0],
  ['containers add up', pod({ containers: [container('0.5', '1Gi'), container('2', '512Mi')] }), 2500, 1536],
  ['the sum is rounded up once', pod({ containers: [container('1', '1k'), container('1', '1e3')] }), 2000, 1],
  ['an init container counts where it is larger', pod({ initContainers: [container('1', '10Mi')] }), 1000, 100],
  ['a sidecar adds to the containers', pod({ initContainers: [sidecar('50m', '10Mi')] }), 150, 110],
  [
    'a sidecar adds to later init containers',
    pod({ initContainers: [sidecar('50m', '0'), container('1')] }),
    1050,
    100,
  ],
  ['but not to earlier ones', pod({ initContainers: [container('1'), sidecar('50m', '0')] }), 1000, 100],
  ['overhead is added', pod({ overhead: { cpu: '10m', memory: '20Mi' } }), 110, 120],
  ['a pod-level request wins', pod({ resources: { requests: { cpu: '2' } }, overhead: { cpu: '10m' } }), 2010, 100],
  ['a resize holds the larger value', pod({}, { containerStatuses: [container('1', '10Mi')] }), 1000, 100],
])('podRequests: %s', (_, input, cpuMillis, memoryMiB) => {
  expect(podRequests(input)).toEqual({ cpuMillis, memoryMiB, pods: 1 });
});

test.each(['Succeeded', 'Failed'])('a %s pod requests nothing', (phase) => {
  expect(podRequests(pod({}, { phase }))).toEqual({ cpuMillis: 0, memoryMiB: 0, pods: 0 });
});

test('allocatableOf rounds down, and is zero for a node without a status', () => {
  const metadata = { name: 'node' };
  const status = { allocatable: { cpu: '3920m', memory: '2047Ki', pods: '1k' } };
  expect(allocatableOf({ metadata, status })).toEqual({ cpuMillis: 3920, memoryMiB: 1, pods: 1000 });
  expect(allocatableOf({ metadata })).toEqual({ cpuMillis: 0, memoryMiB: 0, pods: 0 });
});
