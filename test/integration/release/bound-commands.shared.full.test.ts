/** A command and `holdfast status` mean the version or the revision that their sender has seen. */
import { expect, test } from 'vitest';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { IS_FULL, variants } from '../../support/tier.ts';
import { createAccount } from '../commands/accounts.ts';
import { Installation } from '../workers/installation.ts';
import { aMember, aRelease, listOf, readImages, ringStage, serveCheck, untilRelease } from './fixture.ts';

const cluster = useSharedOperator('releases,gamedeployments,gamestatefulsets,deployments,commands');

async function run(line: string): Promise<string> {
  const { code, stdout, stderr } = await cluster.tryHoldfast(...line.split(' '));
  return `${code}: ${stderr || stdout}`.replace(/ \\\n +/g, ' ');
}

const suggested = (page: string, verb: string): string =>
  new RegExp(`^ {2}holdfast (${verb} .*)$`, 'm').exec(page)![1]!;

test('the approval of one version does not pass the failed hook of the next', async () => {
  const stages = [ringStage('test', { hook: { templateName: 'check' }, pause: {} }), ringStage('live')];
  const release = async (version: string, reason: string) => {
    const members = ['test', 'live'].map((ring) => aMember(ring, { release: 'r', ring, version }));
    await cluster.apply(listOf([...members, aRelease('r', version, stages)]));
    await untilRelease(cluster, 'r', reason);
  };
  await cluster.apply(await serveCheck((version) => version !== '3'));
  await release('1', 'ReleaseCompleted');
  await release('2', 'PausedByStage');
  const approval = suggested(await run('get release/r'), 'resume');
  expect(approval).toMatch(/ --version 2 --stage test --waiting-for PausedByStage$/);
  await cluster.holdfast('pause', 'release/r');
  expect(await run(approval)).toMatch(/^1: .* is PausedByUser, not PausedByStage/);
  await cluster.holdfast('resume', 'release/r');

  await release('3', 'HookFailed');
  expect(await run(approval)).toMatch(/^1: .* of version 3, not 2/);
  expect(await run('resume release/r --version 3 --stage test')).toMatch(/^1: .* use retry or skip/);
  const update = cluster.temporal.workflow
    .getHandle(`release/${cluster.namespace}/r`)
    .executeUpdate('skip', { args: [{ version: '3', stage: 'live' }] });
  await expect(update).rejects.toHaveProperty('cause.message', 'The release is at stage test, not at stage live');
  expect(await run('status release/r --version 2')).toMatch(/^4: .*Superseded/);
  expect(await readImages(cluster)).toMatchObject({ live: 'game:1' });

  expect(await run('resume release/r')).toMatch(/^1: .* use retry or skip/);
  expect(await run('skip release/r --step 0 --yes')).toMatch(/^0: Skipped the hook/);
  expect(await run('resume release/r --version 3 --stage test')).toMatch(/^1: .* add --yes/s);
  expect(await run('resume release/r --version 3 --stage test --yes')).toMatch(/^0: Ended the pause/);
  expect(await run('status release/r --version 3 --stage test')).toMatch(/^0: .*has passed stage test/s);
});

test('status does not pass on the old version while members wait for the next', async () => {
  const first = (version: string) => [
    aMember('a', { release: 's', ring: 'live', version, kind: 'GameStatefulSet' }),
    aMember('b', { release: 's', ring: 'live', version, kind: 'Deployment' }),
  ];
  const rest = (version: string) => [
    aMember('t', { release: 's', ring: 'test', version }),
    aRelease('s', version, [ringStage('test'), ringStage('live', { maxConcurrent: 2 })]),
  ];
  const rules = [{ apiGroups: ['holdfast.dev'], resources: ['releases'], verbs: ['get'] }];
  const reader = await createAccount(new Installation(cluster.stack), 'reader', rules, cluster.namespace);
  await cluster.apply(listOf([...first('1'), ...rest('1')]));
  await untilRelease(cluster, 's', 'ReleaseCompleted');
  const named = run('status release/s --version 2');

  await cluster.apply(listOf(first('2')));
  const unnamed = run('status release/s');
  expect(await run('status release/s --timeout 1ms')).toMatch(/^5: /);
  await untilRelease(cluster, 's', 'VersionMismatch');
  const restricted = reader.holdfast('status release/s').then(({ code, stdout }) => `${code}: ${stdout}`);
  expect(await run('status release/s --version 1')).toMatch(/^0: /);

  await cluster.apply(listOf(rest('2')));
  for (const result of await Promise.all([named, unnamed, restricted]))
    expect(result).toMatch(/^0: .*Version 2 has passed all stages/s);
});

test.each(variants(['GameDeployment', 'Deployment'] as const))(
  'the commands of a %s name its revision',
  async (kind) => {
    const name = kind.toLowerCase();
    const target = `${name}/${name}`;
    const canary = { steps: [{ pause: {} }, { hook: { templateName: 'missing' } }] };
    const roll = async (version: string) => {
      const isPlain = kind === 'Deployment';
      const workload = aMember(name, {
        release: '',
        ring: '',
        version,
        kind,
        spec: isPlain ? {} : { updateStrategy: { canary } },
      });
      const annotations = isPlain ? { 'holdfast.dev/canary': JSON.stringify(canary) } : {};
      await cluster.apply({ ...workload, metadata: { name, annotations } });
      return await run(`status ${target}`);
    };
    await roll('1');
    const stale = suggested(await roll('2'), 'resume');
    const fresh = suggested(await roll('3'), 'resume');
    const [before, revision] = [stale, fresh].map((line) => /--revision \S+/.exec(line)?.[0]);
    expect(await run(stale)).toMatch(/^1: holdfast: The rollout is to revision/);
    if (IS_FULL) expect(await run(`${stale} --via temporal`)).toMatch(/^1: holdfast: The rollout is to revision/);
    expect(await run(`status ${target} ${before}`)).toMatch(/^4: .*Superseded/s);
    expect(await run(fresh)).toMatch(/^0: Resumed step 0/);
    expect(suggested(await run(`status ${target} ${revision}`), 'skip')).toContain(`${revision} --step 1`);
    expect(await run(`resume ${target}`)).toMatch(/^1: holdfast: A resume does not pass a failure/);
    expect(await run(`skip ${target} ${revision} --step 1`)).toMatch(/^1: .* add --yes/s);
    expect(await run(`skip ${target} ${revision} --step 1 --yes`)).toMatch(/^0: Skipped the hook/);
  },
);
