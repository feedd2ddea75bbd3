/** The main path of the admission server. The full tier has the other plugins, the exemptions and the outages. */
import { expect, onTestFinished, test } from 'vitest';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { HookTarget } from '../hooks/hook-target.ts';
import { Installation } from '../workers/installation.ts';
import { createGame, hookTemplate, installWebhooks } from './fixture.ts';

const cluster = useSharedOperator('gamedeployments,pods,hookruns');

test('an eviction waits for the pre-delete hook, and an invalid HookTemplate is refused', async () => {
  const { namespace } = cluster;
  const installation = new Installation(cluster.stack);
  const target = await HookTarget.open();
  onTestFinished(() => target.close());
  const game = await createGame(installation, target, namespace);
  const onlyHere = { matchLabels: { 'kubernetes.io/metadata.name': namespace } };
  const server = await installation.admission(await installWebhooks(installation, onlyHere));
  onTestFinished(async () => {
    await cluster.kubectl('delete', 'validatingwebhookconfiguration/holdfast');
    await server.kill();
  });

  // The API server takes a moment to load the webhooks.
  const invalid = hookTemplate('invalid', namespace, { successCondition: 'result ==' });
  const tryCreate = () => cluster.exec('kubectl', ['create', '--dry-run=server', '-f', '-'], invalid).catch(String);
  await expect.poll(tryCreate).toContain('successCondition');

  expect(await game.evict()).toMatchObject({ status: 429 });
  game.setPlayers(0);
  await game.untilRun('Successful');
  expect(await game.evict()).toMatchObject({ status: 201 });
});
