import { describe, expect, test } from 'vitest';
import { PARTS, readBenchArguments } from './arguments.ts';

describe('bench arguments', () => {
  test('defaults to all parts at full size', () => {
    expect(readBenchArguments([])).toMatchObject({
      ...{ parts: PARTS, kind: 'gamedeployment', pods: 500, slowPods: 1000, hooks: 500 },
      ...{ largePods: 3000, workloads: 300, podsEach: 10 },
    });
  });

  test.each([
    ['--pods', '0'],
    ['--pods', 'many'],
    ['--slow-pods', '1.5'],
    ['--slow-seconds', '0'],
    ['--downtime-rounds', '0'],
    ['--workloads', '-1'],
  ])('rejects %s %s and names the flag', (flag, value) => {
    expect(() => readBenchArguments([`${flag}=${value}`])).toThrow(`${flag} must be a whole number`);
  });

  test('runs parts in a fixed order', () => {
    expect(readBenchArguments(['--parts', 'herd,speed']).parts).toEqual(['speed', 'herd']);
    expect(readBenchArguments(['--parts', 'all']).parts).toEqual(PARTS);
  });

  test('rejects an unknown kind and lists the valid ones', () => {
    expect(readBenchArguments(['--kind', 'gamestatefulset']).kind).toBe('gamestatefulset');
    expect(() => readBenchArguments(['--kind', 'deployment'])).toThrow(
      '--kind: unknown kind "deployment"; expected gamedeployment or gamestatefulset',
    );
  });

  test('rejects an unknown part and lists the valid ones', () => {
    expect(() => readBenchArguments(['--parts', 'speed,idle'])).toThrow(
      '--parts: unknown part "idle"; expected speed, slow, hooks, large, herd, deployments, placement, vm, downtime or all',
    );
  });
});
