/** The controller's side of `fleet.counters` and `fleet.lists`. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readValues } from '../../../core/claims/values.ts';
import { VALUES_ANNOTATION } from '../../../crds/api.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { IS_FULL } from '../../support/tier.ts';
import { change, makeGameDeployment } from '../crds/objects.ts';

const cluster = useSharedOperator('gamedeployments,controllerrevisions,pods');

const aFleet = (values: object) =>
  change(makeGameDeployment(), {
    'spec.replicas': 1,
    'spec.updateStrategy.type': 'InplaceUpdate',
    'spec.fleet': { maxPods: 4, ...values },
  });
const ROOMS = { counters: { rooms: { capacity: 8 } }, lists: { players: {} } };
const listPods = async (): Promise<Pod[]> => (await cluster.get('pods', '--selector=!holdfast.dev/prewarm')).items;
const listRooms = async () => (await listPods()).map((pod) => readValues(pod).counters.rooms);

test('a pod starts with the declared values, and keeps its own through an in-place update', async () => {
  await cluster.apply(aFleet(ROOMS));
  await cluster.holdfast('status', 'gd/lobby');
  const [pod] = (await listPods()) as [Pod];
  expect(readValues(pod)).toEqual({
    counters: { rooms: { count: 0, capacity: 8 } },
    lists: { players: { capacity: 1000, values: [] } },
  });

  const live = `${VALUES_ANNOTATION}={"counters":{"rooms":{"count":3,"capacity":8}}}`;
  await cluster.kubectl('annotate', 'pod', pod.metadata.name, '--overwrite', live);
  await cluster.holdfast('set', 'image', 'gd/lobby', 'game=game:2');
  await cluster.holdfast('status', 'gd/lobby');
  expect(await listPods()).toMatchObject([{ spec: { containers: [{ image: 'game:2' }] } }]);
  expect(await listRooms()).toEqual([{ count: 3, capacity: 8 }]);
});

if (IS_FULL) {
  test('another declaration recreates the pod, and a rollback restores the fields', async () => {
    const larger = aFleet({ counters: { rooms: { capacity: 9 } } });
    const file = join(cluster.stack.dir, 'larger-fleet.json');
    writeFileSync(file, JSON.stringify(larger));
    expect(await cluster.holdfast('plan', '-f', file)).toMatch(/fleet\.counters.*recreate/is);
    await cluster.apply(larger);
    await cluster.holdfast('status', 'gd/lobby');
    await expect.poll(listRooms).toEqual([{ count: 0, capacity: 9 }]);

    expect(await cluster.holdfast('rollback', 'gd/lobby')).toContain('counters: {"rooms":{"capacity":8}}');
    await expect.poll(listRooms).toEqual([{ count: 0, capacity: 8 }]);
    expect((await cluster.get('gamedeployment/lobby')).spec.fleet).toEqual({ maxPods: 4, ...ROOMS });
  });

  test("the plan warns of a list that has the default name of the claims' list", async () => {
    const file = join(cluster.stack.dir, 'matches-fleet.json');
    writeFileSync(file, JSON.stringify(aFleet({ lists: { matches: {} } })));
    expect(await cluster.holdfast('plan', '-f', file)).toMatch(/allocator\.listName,\s+spec\.fleet\.lists\.matches/);
  });

  test("the status names a list that has the name of the claims' list, also one without a value", async () => {
    await cluster.kubectl('delete', 'gamedeployment/lobby');
    await cluster.exec('kubectl', ['create', '-f', '-'], aFleet({ lists: { matches: null } }));
    const message = expect.stringMatching(/spec\.fleet\.lists\.matches .*allocator\.listName/);
    await expect
      .poll(async () => (await cluster.get('gamedeployment/lobby')).status.conditions)
      .toContainEqual(expect.objectContaining({ reason: 'InvalidTemplate', message }));
  });
}
