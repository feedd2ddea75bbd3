/** `holdfast rollback release/<name>`, run by a user who is no administrator. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { createMemberAccount } from './clusters-account.ts';
import { aMember, aRelease, listOf, readImages, ringStage, untilRelease } from './fixture.ts';

const KINDS = 'releases,gamedeployments,gamestatefulsets,deployments';
const cluster = useSharedOperator(`${KINDS},commands`);

const apply = (version: string) =>
  cluster.exec(
    'kubectl',
    ['apply', '--server-side', '-f', '-'],
    listOf([
      aMember('lobby', { release: 'r', ring: 'test', version }),
      aMember('web', { release: 'r', ring: 'live', version, kind: 'Deployment' }),
      aMember('world', { release: 'r', ring: 'live', version, kind: 'GameStatefulSet' }),
      aRelease('r', version, [ringStage('test', { pause: {} }), ringStage('live')]),
    ]),
  );
async function untilReleased(version: string) {
  await untilRelease(cluster, 'r', 'ReleaseCompleted');
  const image = `game:${version}`;
  await expect.poll(() => readImages(cluster)).toEqual({ lobby: image, web: image, world: image });
}
const readVersions = () =>
  cluster.kubectl(
    'get',
    KINDS,
    '-o',
    'jsonpath={range .items[*]}{.spec.version}{.metadata.annotations.holdfast\\.dev/version}{end}',
  );

test('it undoes a completed and an unfinished version, and never its own work', async () => {
  const account = await createMemberAccount(cluster.stack, cluster.namespace, 'ada');
  const kubeconfig = join(cluster.stack.dir, 'ada.json');
  writeFileSync(kubeconfig, account.kubeconfig);
  const grant = async (name: string, verbs: string, resources: string) => {
    await cluster.kubectl('create', 'role', name, `--verb=${verbs}`, `--resource=${resources}`);
    await cluster.kubectl('create', 'rolebinding', name, `--role=${name}`, `--user=${account.user}`);
  };
  const rollBack = async (...flags: string[]) => {
    const { code, stdout, stderr } = await cluster.tryHoldfast(
      'rollback',
      'release/r',
      '--kubeconfig',
      kubeconfig,
      ...flags,
    );
    return `${code}: ${stdout}${stderr}`;
  };
  for (const role of ['holdfast-view', 'holdfast-edit'])
    await cluster.kubectl('create', 'rolebinding', role, `--clusterrole=${role}`, `--user=${account.user}`);
  await grant('read', 'get,list', 'deployments,replicasets,controllerrevisions,pods');
  await apply('1');
  await untilReleased('1');
  await apply('2');
  await untilRelease(cluster, 'r', 'PausedByStage');
  await cluster.holdfast('resume', 'release/r');
  await untilReleased('2');

  expect(await rollBack()).toMatch(/^1: .*nothing was written:\n {2}deployment\/web: .*cannot patch/);
  await grant('write', 'patch', 'deployments');
  await expect
    .poll(() => rollBack('--dry-run'))
    .toMatch(/^0: .*live +2 of 2 +2 +1 +deployment\/web, gamestatefulset\/world/s);
  expect(await readVersions()).toBe('2222');

  // This leaves the same state as an interruption.
  expect(await rollBack('--version', '2', '--exclude', 'deployment/web')).toMatch(/^0: .*excluded.*deployment\/web/s);
  await untilRelease(cluster, 'r', 'VersionMismatch', 'live');
  expect(await rollBack('--version', '2')).toMatch(/^0: release\/r rolls back from version 2 to 1/);
  await untilReleased('1');
  expect(await rollBack()).toMatch(/^0: .*nothing to write/);

  await apply('3');
  await untilRelease(cluster, 'r', 'PausedByStage');
  expect(await rollBack('--version', '2')).toMatch(/^1: .*its version is 3, not 2/);
  await cluster.holdfast('pause', 'release/r');
  const output = await rollBack();
  expect(output).toMatch(/^0: .*from version 3 to 1.*live +0 of 2.*test +1 of 1.*A freeze holds/s);
  await untilRelease(cluster, 'r', 'PausedByUser');
  await cluster.waitFor('gamedeployment/lobby', 'Paused');
  expect(await readImages(cluster)).toEqual({ lobby: 'game:3', web: 'game:1', world: 'game:1' });
  await cluster.holdfast(.../`holdfast (resume .*?)`/.exec(output)![1]!.split(' '));
  await untilReleased('1');
});
