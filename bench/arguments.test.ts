import { describe, expect, test } from 'vitest';
import { PARTS, readBenchArguments } from './arguments.ts';

describe('bench arguments', () => {
  test('defaults to the whole comparison at full size', () => {
    expect(readBenchArguments([])).toMatchObject({
      ...{ parts: ['speed'], kind: 'gamedeployment', pods: 1000, workloads: 100, podsEach: 10 },
      ...{
        contenders: ['native', 'rolling', 'in-place', 'argo-rollouts'],
        rows: ['create', 'roll', 'many', 'edit', 'replace'],
      },
      ...{
        rounds: 3,
        growthContenders: ['native', 'rolling'],
        largePods: [1000, 3000, 10_000],
        workloadCounts: [100, 300, 1000],
      },
    });
  });

  test('selects contenders, rows and sizes', () => {
    const args = ['--contenders=in-place,native', '--rows=many', '--parts=growth,speed', '--large-pods=5,50'];
    expect(readBenchArguments(args)).toMatchObject({
      ...{ parts: ['speed', 'large', 'many'], rows: ['many'], largePods: [5, 50] },
      ...{ contenders: ['native', 'in-place'], growthContenders: ['native', 'in-place'] },
    });
  });

  test.each([
    [
      '--contenders=kruise',
      '--contenders: unknown contender "kruise"; expected native, rolling, in-place, argo-rollouts or all',
    ],
    ['--rows=', '--rows: unknown row ""; expected create, roll, many, edit, replace or all'],
  ])('rejects %s and lists the valid values', (arg, message) => {
    expect(() => readBenchArguments([arg])).toThrow(message);
  });

  test.each([
    ['--pods', '0'],
    ['--rounds', '0'],
    ['--pods', 'many'],
    ['--slow-pods', '1.5'],
    ['--slow-seconds', '0'],
    ['--downtime-rounds', '0'],
    ['--dashboard-pods', '9'],
    ['--members', '19'],
    ['--members', '1001'],
    ['--members', '50,19'],
    ['--workloads', '-1'],
    ['--workload-counts', '10,,30'],
  ])('rejects %s %s and names the flag', (flag, value) => {
    expect(() => readBenchArguments([`${flag}=${value}`])).toThrow(`${flag} must be a whole number`);
  });

  test('the deployments part has its own defaults, and follows the shared flags', () => {
    expect(readBenchArguments([]).deployments).toEqual({ count: 50, podsEach: 20, rounds: 3, idleCount: 1000 });
    expect(readBenchArguments(['--rounds=5', '--pods-each=4']).deployments).toMatchObject({ rounds: 5, podsEach: 4 });
    expect(readBenchArguments(['--rounds=5', '--deployment-rounds=1']).deployments.rounds).toBe(1);
  });

  test('the large cluster has the largest size that Kubernetes supports, and takes variants', () => {
    expect(readBenchArguments([]).largeCluster).toEqual({ nodes: 5000, pods: 150_000, seconds: 20, variants: [] });
    expect(readBenchArguments(['--cluster-variants=vms']).largeCluster.variants).toEqual(['vms']);
  });

  test('runs parts in a fixed order', () => {
    expect(readBenchArguments(['--parts', 'many,speed']).parts).toEqual(['speed', 'many']);
    expect(readBenchArguments(['--parts', 'all']).parts).toEqual(PARTS);
  });

  test('accepts the part name of 0.2.0', () => {
    expect(readBenchArguments(['--parts', 'herd,speed']).parts).toEqual(['speed', 'many']);
  });

  test('rejects an unknown kind and lists the valid ones', () => {
    expect(readBenchArguments(['--kind', 'gamestatefulset']).kind).toBe('gamestatefulset');
    expect(() => readBenchArguments(['--kind', 'deployment'])).toThrow(
      '--kind: unknown kind "deployment"; expected gamedeployment or gamestatefulset',
    );
  });

  test('rejects an unknown part and lists the valid ones', () => {
    expect(() => readBenchArguments(['--parts', 'speed,idle'])).toThrow(
      '--parts: unknown part "idle"; expected speed, slow, hooks, large, many, budget, large-cluster, deployments, capacity, waiting, replicas, release, fleet, allocator, traffic, dashboard, planner, placement, players, vm, migration, busy-vm, backup, downtime, real-nodes or all',
    );
  });
});
