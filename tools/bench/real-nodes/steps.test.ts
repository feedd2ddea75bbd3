import { expect, test } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import { listSteps, type UpdatedPod } from './steps.ts';

const buildPod = (image: string, containerID: string, ready: 'True' | 'False') =>
  ({
    metadata: { name: 'game' },
    spec: { containers: [{ name: 'game', image }] },
    status: {
      conditions: [{ type: 'Ready', status: ready }],
      containerStatuses: [{ containerID, state: { running: {} } }],
    },
  }) as Pod;

function update(firstWriteMs: number, hasService = true): UpdatedPod {
  const [closed, ready] = [buildPod('v1', 'old', 'False'), buildPod('v2', 'new', 'True')];
  const moments: [number, Pod, boolean][] = [
    [-9000, buildPod('v1', 'old', 'True'), true],
    [0, closed, true],
    [100, closed, false],
    [1300, buildPod('v2', 'old', 'False'), false],
    [2000, buildPod('v2', 'new', 'False'), false],
    [2200, ready, false],
    [2300, ready, true],
  ];
  return {
    moments: moments.map(([ms, pod, isIn]) => ({
      atMs: firstWriteMs + ms,
      pod,
      isGone: false,
      isInSlice: hasService && isIn,
    })),
    answeredAtMs: [1300, 1400, 1800, 1900].map((ms) => firstWriteMs + ms),
  };
}

test("steps count from the pod's own first write", () => {
  expect(listSteps([update(5000)], 1)).toEqual([
    {
      'Left EndpointSlice': 0.1,
      'Image patch': 1.3,
      Stops: 1.4,
      Answers: 1.8,
      Reported: 2,
      Ready: 2.2,
      'Back in EndpointSlice': 2.3,
    },
  ]);
});

test('a pod without a Service neither leaves nor enters a slice', () => {
  expect(listSteps([update(0, false)], 1)).toMatchObject([
    { 'Left EndpointSlice': undefined, 'Back in EndpointSlice': undefined },
  ]);
});

test('a slot is free when a later pod uses it', () => {
  const steps = listSteps([update(2500), update(0), update(3100), update(100)], 2);
  expect(steps.map((pod) => pod['Slot free'])).toEqual([2.5, 3, undefined, undefined]);
});
