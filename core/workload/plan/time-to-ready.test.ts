import { describe, expect, it } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import { usualTimeToReadyMs } from './wave.ts';

const at = (seconds: number) => new Date(seconds * 1000).toISOString();

function makePod(createdAt: number, readyAt?: number, updatedAt?: number): Pod {
  const state = updatedAt === undefined ? undefined : JSON.stringify({ revision: 'r', updateTimestamp: at(updatedAt) });
  return {
    metadata: {
      name: 'p',
      creationTimestamp: at(createdAt),
      labels: { 'controller-revision-hash': 'r' },
      annotations: state === undefined ? {} : { 'inplace-update-state': state },
    },
    spec: { containers: [] },
    status: {
      conditions: readyAt === undefined ? [] : [{ type: 'Ready', status: 'True', lastTransitionTime: at(readyAt) }],
    },
  };
}

/** Adds a ContainersReady condition. The readiness gate may still keep the pod unready. */
function withContainers(pod: Pod, readyAt: number, status: 'True' | 'False' = 'True'): Pod {
  pod.status!.conditions!.push({ type: 'ContainersReady', status, lastTransitionTime: at(readyAt) });
  return pod;
}

describe('usualTimeToReadyMs', () => {
  it.each([
    ['returns 0 without pods', [], 0],
    ['ignores unready pods', [makePod(0), makePod(0, 8)], 8_000],
    ['returns the median time since creation', [makePod(0, 2), makePod(0, 30), makePod(0, 6)], 6_000],
    ['measures from the image patch', [makePod(0, 95, 90)], 5_000],
    ['ignores readiness from before the image patch', [makePod(0, 80, 90)], 0],
    [
      'includes a restarted pod whose readiness gate is still closed',
      [withContainers(makePod(0, undefined, 90), 97)],
      7_000,
    ],
    ['excludes the delay in opening the readiness gate', [withContainers(makePod(0, 99, 90), 97)], 7_000],
    ['ignores containers that have not stopped yet', [withContainers(makePod(0, undefined, 90), 5)], 0],
    ['ignores restarting containers', [withContainers(makePod(0, undefined, 90), 92, 'False')], 0],
    [
      'uses the Ready condition for a new pod',
      [withContainers(makePod(0), 5), withContainers(makePod(0, 8), 5)],
      8_000,
    ],
    ['ignores a pod without usable metadata', [{ ...makePod(0, 8), metadata: { name: 'p' } }], 0],
  ])('%s', (_title, pods, want) => {
    expect(usualTimeToReadyMs(pods, 'r')).toBe(want);
  });

  it('samples the first 200 ready pods', () => {
    const others = Array.from({ length: 300 }, () => makePod(0));
    const known = [...Array.from({ length: 200 }, () => makePod(0, 9)), ...others, makePod(0, 1), makePod(0, 1)];
    expect(usualTimeToReadyMs([...others, ...known], 'r')).toBe(9_000);
  });
});
