/** The arithmetic that must match the native controller. Sizes are listed from the oldest ReplicaSet to the newest. */
import { describe, expect, it } from 'vitest';
import { RECREATE, rolling, type SetSize, SimulatedDeployment } from '../../test/support/fixtures/deployments.ts';
import { resolveBudget } from './budget.ts';
import { DESIRED_ANNOTATION, MAX_ANNOTATION } from './replica-sets.ts';
import { stepToward } from './rolling.ts';
import { proportionalChange, scale } from './scaling.ts';

type Value = number | string | undefined;
const deploy = (replicas: number, surge: Value, unavailable: Value, sizes: SetSize[]) =>
  new SimulatedDeployment({ replicas, ...rolling(surge, unavailable) }, sizes);
const budgetOf = (replicas: number, maxSurge: Value, maxUnavailable: Value) =>
  resolveBudget(replicas, { maxSurge, maxUnavailable });

/** Parses `8/5:0`: two ReplicaSets, and the second has no available pod. */
const parse = (text: string) =>
  text
    .split('/')
    .map((size): SetSize => (size.includes(':') ? (size.split(':').map(Number) as [number, number]) : Number(size)));

describe('the budget', () => {
  it.each([
    [0, '0%', '0%', 0, 0],
    [10, '0%', '0%', 0, 1],
    [10, '39%', '39%', 4, 3],
    [10, undefined, '39%', 0, 3],
    [10, '39%', undefined, 4, 0],
    [1, '25%', '25%', 1, 0],
    [2, '25%', '25%', 1, 0],
    [3, '25%', '25%', 1, 0],
    [4, '25%', '25%', 1, 1],
    [5, '25%', '25%', 2, 1],
    [7, '25%', '25%', 2, 1],
    [8, '25%', '25%', 2, 2],
    [9, '25%', '25%', 3, 2],
    [10, '25%', '25%', 3, 2],
    [12, '25%', '25%', 3, 3],
    [15, '25%', '25%', 4, 3],
    [20, '25%', '25%', 5, 5],
    [33, '25%', '25%', 9, 8],
    [100, '25%', '25%', 25, 25],
    [101, '25%', '25%', 26, 25],
    [1, '1%', '1%', 1, 0],
    [100, '1%', '1%', 1, 1],
    [101, '1%', '1%', 2, 1],
    [10, 0, 5, 0, 5],
    [10, 0, 10, 0, 10],
    [5, 0, 10, 0, 5],
    [0, 0, 10, 0, 0],
    [10, 0, '50%', 0, 5],
    [10, 0, '60%', 0, 6],
  ])(
    'of %i replicas with %s and %s is a surge of %i and %i unavailable',
    (replicas, maxSurge, maxUnavailable, surge, unavailable) => {
      const expected = { maxTotal: replicas + surge, minAvailable: replicas - unavailable };
      expect(budgetOf(replicas, maxSurge, maxUnavailable)).toMatchObject(expected);
    },
  );

  it('of Recreate is empty', () =>
    expect(resolveBudget(10, undefined)).toMatchObject({ maxTotal: 10, minAvailable: 10 }));
});

function step(replicas: number, surge: Value, unavailable: Value, text: string) {
  const { sets } = deploy(replicas, surge, unavailable, parse(text));
  const sizes = stepToward(sets, new Map([[sets.at(-1)!, replicas]]), budgetOf(replicas, surge, unavailable));
  return sets.map((set) => sizes.get(set) ?? set.spec.replicas).join('/');
}

describe('one step of a rolling update', () => {
  it.each([
    [5, 1, '5/5:0', '5/5'],
    [1, 1, '5/5', '5/1'],
    [6, 10, '5/2', '5/6'],
    [10, 2, '5/0', '5/7'],
    [10, 2, '10/2:0', '10/2'],
    [10, 2, '2/11', '2/10'],
    [10, '25%', '10/0', '10/3'],
    [10, '25%', '8/3', '8/5'],
    [10, '25%', '3/5', '3/10'],
  ])('to %i replicas with a surge of %s sizes the new ReplicaSet: %s becomes %s', (replicas, surge, before, after) => {
    expect(step(replicas, surge, 0, before)).toBe(after);
  });

  it.each([
    [10, 0, 0, '10/0', '9/0'],
    [10, 0, 2, '10/0', '8/0'],
    [10, 0, 2, '10:8/0', '8/0'],
    [10, 0, 2, '10:9/0', '8/0'],
    [10, 0, 1, '10:8/0', '9/0'],
    [10, 0, 2, '8/2:0', '8/2'],
    [10, '25%', '25%', '8/5:0', '8/5'],
    [10, '25%', '25%', '8/5:3', '5/5'],
    [10, '25%', '25%', '8/5', '3/5'],
    [10, '25%', '25%', '5/8:5', '3/8'],
    [10, '25%', '25%', '8:6/5:0', '8/5'],
    [10, '25%', '25%', '8:0/5:0', '8/5'],
    [3, 1, 0, '3:2/1:0', '3/1'],
    [3, 1, 0, '3:2/1', '2/1'],
    [3, 1, 0, '3/1', '2/1'],
    [3, 0, 1, '2:1/1:0', '2/1'],
    [1, 1, 0, '1:0/1:0', '1/1'],
    [1, 0, 1, '1:0/0', '0/0'],
    [0, 1, 1, '3/0', '0/0'],
    [10, 0, 4, '4:2/4:1/2/0', '2/2/2/0'],
    [10, 2, 2, '4:2/4:1/2/2:0', '2/4/2/2'],
  ])(
    'to %i replicas with %s and %s shrinks the old ones: %s becomes %s',
    (replicas, surge, unavailable, before, after) => {
      expect(step(replicas, surge, unavailable, before)).toBe(after);
    },
  );

  it('does not count the pods of an earlier scale-in as available', () => {
    expect(step(10, 3, 2, '5:10/8:3')).toBe('5/8');
  });

  it('creates the new ReplicaSet empty if the surge is used up', () => {
    expect(deploy(30, 3, 0, parse('20/13:0')).setImage(3).trace()[0]).toBe('20/13/0');
  });
});

describe('scaling', () => {
  function scaled(cluster: SimulatedDeployment, replicas: number, surge: Value, statusReplicas = 0) {
    const { sets } = cluster;
    const sizes = scale({ sets, preferred: sets.at(-1), budget: budgetOf(replicas, surge, 1), statusReplicas });
    return sets.map((set) => sizes.get(set) ?? set.spec.replicas).join('/');
  }

  it.each([
    [10, 12, 0, '10', '12'],
    [10, 5, 0, '10', '5'],
    [5, 10, 0, '3/2', '6/4'],
    [5, 3, 0, '3/2', '2/1'],
    [7, 10, 0, '2/3/2', '3/4/3'],
    [13, 8, 0, '3/8/2', '2/5/1'],
    [3, 4, 0, '1/1/1', '1/1/2'],
    [3, 2, 0, '1/1/1', '0/1/1'],
    [6, 0, 0, '1/2/3', '0/0/0'],
    [0, 6, 0, '0/0/0', '0/0/6'],
    [10, 20, 2, '6/6', '11/11'],
    [10, 14, 0, '3/7', '4/10'],
    [2, 2, 1, '1/2:0', '1/2'],
    [3, 3, 1, '2/3', '0/3'],
    [10, 30, 3, '8/5', '20/13'],
    [10, 5, '25%', '7/6', '4/3'],
    [10, 3, '25%', '7/6', '2/2'],
    [10, 1, '25%', '7/6', '1/1'],
    [10, 11, '25%', '7/6', '8/6'],
    [10, 12, '25%', '7/6', '8/7'],
    [10, 20, '25%', '12/1', '23/2'],
    [4, 6, '50%', '3/3', '4/5'],
    [100, 120, 10, '60/30/20', '71/35/24'],
    [120, 130, 10, '71/35/24', '76/38/26'],
  ])('from %i to %i with a surge of %s turns %s into %s', (from, to, surge, before, after) => {
    expect(scaled(deploy(from, surge, 1, parse(before)), to, surge)).toBe(after);
  });

  it('continues after a partial failure', () => {
    const cluster = deploy(5, 0, 1, [1, 1, 2]);
    Object.assign(cluster.sets[1]!.metadata.annotations!, { [DESIRED_ANNOTATION]: '3', [MAX_ANNOTATION]: '3' });
    expect(scaled(cluster, 5, 0)).toBe('1/2/2');
  });

  it.each([
    [12, '11/11'],
    [0, '6/16'],
  ])('without max-replicas uses the status of %i replicas', (statusReplicas, after) => {
    const cluster = deploy(10, 2, 1, [6, 6]);
    for (const { metadata } of cluster.sets) delete metadata.annotations![MAX_ANNOTATION];
    expect(scaled(cluster, 20, 2, statusReplicas)).toBe(after);
  });

  it.each([
    [0, 0, 0, 10, '', -10],
    [10, 0, 0, 5, '', 0],
    [10, 0, 0, 5, '0', 0],
    [120, 100, 0, 50, '', 10],
    [120, 100, 0, 50, '0', 10],
    [120, 0, 0, 50, '100', 10],
    [10, 0, 0, 6, '12', -1],
    [100, 0, 10, 50, '130', -8],
  ])(
    'to %i from a status of %i with a surge of %i changes a size of %i with max-replicas "%s" by %i',
    (replicas, status, surge, size, max, change) => {
      const [set] = deploy(10, 0, 1, [size]).sets;
      set!.metadata.annotations![MAX_ANNOTATION] = max;
      expect(proportionalChange(set!, budgetOf(replicas, surge, 1), status)).toBe(change);
    },
  );

  it('comes before a template change in the same write', () => {
    const cluster = deploy(10, 3, 2, parse('8/5:0')).edit({ replicas: 30 }).setImage(3);
    expect(cluster.trace()).toEqual(['20/13', '20/13/0', '15/13/0', '15/13/5']);
  });

  it.each([
    [{}, true],
    [{ [DESIRED_ANNOTATION]: '8', [MAX_ANNOTATION]: '20' }, true],
    [{ [DESIRED_ANNOTATION]: '10', [MAX_ANNOTATION]: '16' }, true],
    [{ [DESIRED_ANNOTATION]: '10', [MAX_ANNOTATION]: '20' }, false],
  ])('rewrites the annotations %o: %s', (annotations, isRewritten) => {
    const cluster = deploy(10, 10, 1, [10]);
    cluster.sets[0]!.metadata.annotations = { 'deployment.kubernetes.io/revision': '1', ...annotations };
    expect(cluster.plan().action?.type === 'update').toBe(isRewritten);
  });
});

describe('a whole rollout', () => {
  /** `*` marks the moments at which all pods become available. */
  function trajectory(cluster: SimulatedDeployment, broken?: string[]) {
    const phases = [cluster.trace().join(' ')];
    for (let sizes = cluster.startPods(broken).trace(); sizes.length > 0; sizes = cluster.startPods(broken).trace())
      phases.push(sizes.join(' '));
    return phases.join(' * ');
  }

  it.each([
    [1, '25%', '25%', '1/1 * 0/1'],
    [1, 0, 1, '1/0 0/0 0/1'],
    [2, '25%', '25%', '2/1 * 1/1 1/2 * 0/2'],
    [3, '25%', '25%', '3/1 * 2/1 2/2 * 1/2 1/3 * 0/3'],
    [4, '25%', '25%', '4/1 3/1 3/2 * 1/2 1/4 * 0/4'],
    [4, 2, 0, '4/2 * 2/2 2/4 * 0/4'],
    [5, '25%', '25%', '5/2 4/2 4/3 * 1/3 1/5 * 0/5'],
    [7, '39%', '39%', '7/3 5/3 5/5 * 0/5 0/7'],
    [
      10,
      0,
      1,
      '10/0 9/0 9/1 * 8/1 8/2 * 7/2 7/3 * 6/3 6/4 * 5/4 5/5 * 4/5 4/6 * 3/6 3/7 * 2/7 2/8 * 1/8 1/9 * 0/9 0/10',
    ],
    [
      10,
      1,
      0,
      '10/1 * 9/1 9/2 * 8/2 8/3 * 7/3 7/4 * 6/4 6/5 * 5/5 5/6 * 4/6 4/7 * 3/7 3/8 * 2/8 2/9 * 1/9 1/10 * 0/10',
    ],
    [10, 0, '30%', '10/0 7/0 7/3 * 4/3 4/6 * 1/6 1/9 * 0/9 0/10'],
    [10, '100%', 0, '10/10 * 0/10'],
    [15, '25%', '25%', '15/4 12/4 12/7 * 5/7 5/14 * 0/14 0/15'],
    [100, '25%', '25%', '100/25 75/25 75/50 * 25/50 25/100 * 0/100'],
  ])('of %i replicas with %s and %s', (replicas, surge, unavailable, expected) => {
    expect(trajectory(deploy(replicas, surge, unavailable, [replicas]).setImage(2))).toBe(expected);
  });

  it('removes broken pods first when it is undone', () => {
    const cluster = deploy(10, 3, 2, parse('8:7/5:0'));
    expect(cluster.trace()).toEqual([]);
    expect(trajectory(cluster.setImage(1), ['web:2'])).toBe('8/1 10/1 * 10/0');
  });

  it('rolls over from a broken revision', () => {
    expect(deploy(10, 3, 2, parse('8/5:0')).setImage(3).trace()).toEqual(['8/5/0', '8/0/0', '8/0/5']);
  });

  it('with Recreate adds pods only after the old ones are gone', () => {
    const cluster = new SimulatedDeployment({ replicas: 3, ...RECREATE }, [0]).setImage(2);
    cluster.sets[0]!.status!.replicas = 1;
    expect(cluster.trace()).toEqual([]);
    const recreated = new SimulatedDeployment({ replicas: 3, ...RECREATE }, [3]).setImage(2);
    expect(recreated.trace()).toEqual(['0', '0/3']);
    expect(recreated.actions.find(({ type }) => type === 'create')).toMatchObject({
      afterOldPods: [recreated.sets[0]],
    });
  });
});
