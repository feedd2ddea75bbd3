/** The policy that `holdfast install` adds for the Secrets of `spec.players`. No workload here has a pod. */
import { beforeAll, expect, test } from 'vitest';
import { API_VERSION } from '../../../crds/api.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';

const cluster = useSharedOperator('gamedeployments');

const refTo = (name: string) => ({ name, key: 'password' });
const header = (name: string) => ({ key: `X-${name}`, valueFrom: { secretKeyRef: refTo(name) } });
const rcon = (name: string) => ({ protocol: 'RCON', command: 'list', passwordSecretRef: refTo(name) });

function buildWorkload(name: string, players: object, image = 'game:1'): object {
  const labels = { app: name };
  const template = {
    metadata: { labels },
    spec: { containers: [{ name: 'game', image, ports: [{ containerPort: 80 }] }] },
  };
  const spec = { replicas: 0, selector: { matchLabels: labels }, template, players: { port: 80, ...players } };
  return { apiVersion: API_VERSION, kind: 'GameDeployment', metadata: { name }, spec };
}

const tryApply = (workload: object): Promise<string> =>
  cluster.exec('kubectl', ['apply', '--dry-run=server', '--as=ada', '-f', '-'], workload).catch(String);

beforeAll(async () => {
  await cluster.kubectl('create', 'role', 'reader', '--verb=get', '--resource=secrets', '--resource-name=mine');
  await cluster.kubectl('create', 'rolebinding', 'reader', '--role=reader', '--user=ada');
  for (const role of ['holdfast-view', 'holdfast-edit'])
    await cluster.kubectl('create', 'rolebinding', role, `--clusterrole=${role}`, '--user=ada');
});

test('an author can name only the Secrets that they may get', async () => {
  await expect.poll(() => tryApply(buildWorkload('new', rcon('mine')))).toContain('created');
  const refusals = {
    passwordSecretRef: rcon('theirs'),
    'tls.caSecret': { protocol: 'HTTP', tls: { caSecret: refTo('theirs') } },
    'headers[3].valueFrom.secretKeyRef': {
      protocol: 'HTTP',
      headers: [{ key: 'A', value: 'a' }, ...['mine', 'mine', 'theirs'].map(header)],
    },
  };
  for (const [field, players] of Object.entries(refusals))
    expect(await tryApply(buildWorkload('new', players))).toContain(
      `spec.players.${field}.name: ada may not get Secret theirs`,
    );
});

test("another author's Secret does not block a new image, but does block a new command", async () => {
  await cluster.apply(buildWorkload('lobby', rcon('theirs')));
  await expect.poll(() => tryApply(buildWorkload('lobby', rcon('theirs'), 'game:2'))).toContain('configured');
  expect(await tryApply(buildWorkload('lobby', { ...rcon('theirs'), command: 'stop' }))).toContain('ada may not get');
});
