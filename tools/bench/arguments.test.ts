import { describe, expect, test } from 'vitest';
import { PARTS, readBenchArguments } from './arguments.ts';

describe('bench arguments', () => {
  test('defaults to the whole comparison at full size', () => {
    expect(readBenchArguments([])).toMatchObject({
      ...{ parts: ['speed'], kind: 'gamedeployment', pods: 1000, workloads: 100, podsEach: 10 },
      contenders: ['native', 'rolling', 'in-place', 'argo-rollouts'],
      rows: ['create', 'roll', 'many', 'edit'],
      rounds: 3,
    });
  });

  test('selects contenders, rows and sizes', () => {
    const args = ['--contenders=in-place,native', '--rows=many', '--pods-each=5'];
    expect(readBenchArguments(args)).toMatchObject({ contenders: ['native', 'in-place'], rows: ['many'], podsEach: 5 });
  });

  test.each([
    [
      '--contenders=kruise',
      '--contenders: unknown contender "kruise"; expected native, rolling, in-place, argo-rollouts or all',
    ],
    ['--rows=', '--rows: unknown row ""; expected create, roll, many, edit or all'],
  ])('rejects %s and lists the valid values', (arg, message) => {
    expect(() => readBenchArguments([arg])).toThrow(message);
  });

  test.each([
    ['--pods', '0'],
    ['--rounds', '0'],
    ['--pods', 'many'],
    ['--hooks', '1.5'],
    ['--start-seconds', '0'],
    ['--workloads', '-1'],
  ])('rejects %s %s and names the flag', (flag, value) => {
    expect(() => readBenchArguments([`${flag}=${value}`])).toThrow(`${flag} must be a whole number`);
  });

  test('the large cluster has the largest size that Kubernetes supports, and takes variants', () => {
    expect(readBenchArguments([]).largeCluster).toEqual({ nodes: 5000, pods: 150_000, seconds: 20, variants: [] });
    expect(readBenchArguments(['--cluster-variants=vms']).largeCluster.variants).toEqual(['vms']);
  });

  test('real nodes run every change, or the named ones', () => {
    expect(readBenchArguments([]).realNodes.changes).toHaveLength(5);
    expect(readBenchArguments(['--changes=spare-cpu,image']).realNodes.changes).toEqual(['image', 'spare-cpu']);
    expect(() => readBenchArguments(['--changes=roll'])).toThrow('--changes: unknown change "roll"; expected image,');
  });

  test('the downtime part leaves out the hot patch, unless it is named', () => {
    expect(readBenchArguments([]).downtime).toEqual({ methods: ['no-surge', 'in-place', 'surge'], startSeconds: 3 });
    expect(readBenchArguments(['--methods=hot-patch']).downtime.methods).toEqual(['hot-patch']);
  });

  test('runs parts in a fixed order', () => {
    expect(readBenchArguments(['--parts', 'hooks,speed']).parts).toEqual(['speed', 'hooks']);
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
      '--parts: unknown part "idle"; expected speed, hooks, fairness, large-cluster, capacity, waiting, fleet, allocator, joins, traffic, planner, placement, players, cli, guards, evictions, vm, migration, busy-vm, backup, world-backup, downtime, real-nodes, installation or all',
    );
  });
});
