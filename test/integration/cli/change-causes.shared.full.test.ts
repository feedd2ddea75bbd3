/** The change cause and the images of each revision, from the annotation to `holdfast history` and `holdfast get`. */
import { expect, test } from 'vitest';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { gameDeployment } from '../workers/installation.ts';

const CAUSE = 'kubernetes.io/change-cause';

const cluster = useSharedOperator('gamedeployments,controllerrevisions');

interface Entry {
  name: string;
  images: string[];
  changeCause: string | null;
}

const readHistory = async (): Promise<Entry[]> =>
  JSON.parse(await cluster.holdfast('history', 'gd/lobby', '-o', 'json'));

const expectCauses = (...rows: string[]): Promise<void> =>
  expect.poll(async () => (await readHistory()).map((each) => `${each.images} ${each.changeCause}`)).toEqual(rows);

function apply(image: string, cause: string): Promise<unknown> {
  const { metadata, ...rest } = gameDeployment('lobby', image);
  return cluster.apply({ ...rest, metadata: { ...metadata, annotations: { [CAUSE]: cause } } });
}

test('each revision has the cause of the edit that led to it', async () => {
  await apply('game:1', 'first');
  await expectCauses('game:1 first');

  // A command does not pass the old cause on, and an annotation after the edit counts.
  await cluster.holdfast('set', 'image', 'gd/lobby', 'game=game:2');
  await expectCauses('game:1 first', 'game:2 null');
  await cluster.holdfast('status', 'gd/lobby');
  const listPods = () =>
    cluster.kubectl(
      'get',
      'pods',
      '--selector=!holdfast.dev/prewarm',
      '-o',
      'jsonpath={.items[*].metadata.labels.controller-revision-hash}',
    );
  const pods = await listPods();
  await cluster.kubectl('annotate', 'gd/lobby', `${CAUSE}=new\u001b[2J map`);
  await expectCauses('game:1 first', 'game:2 new [2J map');
  expect(await listPods()).toBe(pods);
  expect(await cluster.holdfast('get', 'gd/lobby')).toMatch(/^lobby-\w+ .* game:2 +new \[2J map$/m);

  await cluster.holdfast('rollback', 'gd/lobby');
  await expectCauses('game:2 new [2J map', 'game:1 first');

  await apply('game:2', 'again');
  await expectCauses('game:1 first', 'game:2 again');

  await apply('game:3', 'again');
  await expectCauses('game:1 first', 'game:2 again', 'game:3 again');
  const { name } = (await readHistory())[1]!;
  expect(await cluster.holdfast('history', 'gd/lobby')).toMatch(
    new RegExp(`game:3 +\\(same as ${name}\\) again$`, 'm'),
  );

  await cluster.holdfast('restart', 'gd/lobby');
  await expectCauses('game:1 first', 'game:2 again', 'game:3 again', 'game:3 again');
});
