/** The main path of a Release, with the controller's own permissions. The full tier has the order, faults and clusters. */
import { expect, test } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { readNotes } from '../../support/notes.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { aMember, aRelease, listOf, readImages, ringStage, serveCheck, untilRelease } from './fixture.ts';

const cluster = useSharedOperator('releases,gamedeployments,gamestatefulsets,deployments,commands');

/** `kubectl apply` drops the pause without a value, which must hold all the same. */
const STAGES = [
  ringStage('test', { hook: { templateName: 'check' }, pause: null, onFailure: 'abort' }),
  ringStage('live', { maxConcurrent: 2 }),
];
const manifests = (version: string) =>
  listOf([
    aMember('web', { release: 'shards', ring: 'live', version, kind: 'Deployment' }),
    aMember('world', { release: 'shards', ring: 'live', version, kind: 'GameStatefulSet' }),
    aMember('lobby', { release: 'shards', ring: 'test', version }),
    aRelease('shards', version, STAGES),
  ]);
const untilImages = (lobby: string, others: string) =>
  expect
    .poll(() => readImages(cluster))
    .toEqual({ lobby: `game:${lobby}`, web: `game:${others}`, world: `game:${others}` });

test('a bad version is undone in the first stage, and a good one passes all stages', async () => {
  const checked: string[] = [];
  const isGood = async (version: string, stage: string) => {
    checked.push(`${stage} ${version} ${Object.values(await readImages(cluster)).join()}`);
    return version !== '2';
  };
  await cluster.apply(await serveCheck(isGood));
  await cluster.apply(manifests('1'));
  await untilRelease(cluster, 'shards', 'ReleaseCompleted');

  await cluster.apply(manifests('2'));
  const aborted = await untilRelease(cluster, 'shards', 'ReleaseAborted', 'test');
  expect(aborted.message).toContain('The hook of stage test failed');
  await untilImages('1', '1');

  await cluster.apply(manifests('3'));
  await untilRelease(cluster, 'shards', 'PausedByStage', 'test');
  await untilImages('3', '1');
  expect(await cluster.holdfast('get', 'release/shards')).toContain('holdfast resume release/shards');
  await expect(cluster.holdfast('resume', 'gamestatefulset/world')).rejects.toThrow('Waiting for release/shards');
  expect(await cluster.holdfast('resume', 'release/shards')).toContain('Ended the pause of stage test');
  const { status } = await untilRelease(cluster, 'shards', 'ReleaseCompleted');
  await untilImages('3', '3');
  expect(checked).toEqual(['test 2 game:2,game:1,game:1', 'test 3 game:3,game:1,game:1']);
  expect(status?.history?.map(({ version, outcome }) => `${version} ${outcome}`)).toEqual(['1 Completed', '2 Aborted']);

  await cluster.apply(aMember('world', { release: 'shards', ring: 'live', version: '4', kind: 'GameStatefulSet' }));
  await cluster.waitFor('gamestatefulset/world', 'Paused');
  await cluster.kubectl('delete', 'release/shards');
  await eventually('the member says that its Release is gone', async () =>
    /world.*was deleted/.test(await cluster.kubectl('get', 'events', '--field-selector=reason=ReleaseDeleted')),
  );
  await untilImages('3', '3');
  await expectNotes();
});

async function expectNotes(): Promise<void> {
  const { namespace, temporal } = cluster;
  const workflowId = `release/${namespace}/shards`;
  const notes = await readNotes(temporal.workflow.getHandle(workflowId));
  const versions = notes.filter((note) => note.startsWith('version')).map((note) => note.replace(/(, \w+): .*/, '$1'));
  const stages = (version: string, ...parts: string[]) =>
    parts.map((part) => `version \`${version}\`: \`Stage ${part}\``);
  const began = (version: string) => `version \`${version}\` began, set by field manager \`kubectl-client-side-apply\``;
  expect(versions.slice(versions.indexOf(began('2'))).filter((note) => !note.endsWith('BarePause'))).toEqual([
    ...[began('2'), ...stages('2', 'test begins'), 'version `2`, ReleaseAborted'],
    ...[began('3'), ...stages('3', 'test begins'), 'version `3`, PausedByStage'],
    ...[...stages('3', 'test has passed', 'live begins', 'live has passed'), 'version `3`, ReleaseCompleted'],
  ]);
  expect(notes.filter((note) => /^member `/.test(note)).sort()).toEqual([
    'member `deployment/web` completed',
    'member `gamedeployment/lobby` completed',
    'member `gamedeployment/lobby` was aborted',
    'member `gamestatefulset/world` completed',
  ]);
  const rollout = await temporal.workflow.getHandle(`gamedeployment/${namespace}/lobby/rollout`).describe();
  expect(notes).toContain(`member run \`${rollout.workflowId}\`, run ID \`${rollout.runId}\``);
  expect(notes).toContainEqual(expect.stringMatching(/^resume by `.+` \(verified\)$/));
  expect(notes.at(-1)).toBe('the Release was deleted');
  const query = `WorkflowType = 'hookRun' AND HoldfastWorkload = '${workflowId}'`;
  await expect.poll(async () => (await temporal.workflow.count(query)).count).toBeGreaterThanOrEqual(2);
}
