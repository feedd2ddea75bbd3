/** The main paths of the admission server. The full tier has the other plugins, the exemptions and the outages. */
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { STATE_LABEL } from '../../../crds/api.ts';
import { workloadAttribute } from '../../../workflows/search-attributes.ts';
import { eventually } from '../../support/eventually.ts';
import { readNotes } from '../../support/notes.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { CORDONED_NODES } from '../../support/shared-stack.ts';
import { HookTarget } from '../hooks/hook-target.ts';
import { Installation } from '../workers/installation.ts';
import { createGame, hookTemplate, installWebhooks, probe, untilCalled, WITHOUT_HOOK } from './fixture.ts';

const cluster = useSharedOperator('gamedeployments,pods,hookruns');
const fleetNamespace = `${cluster.namespace}-fleet`;

let installation: Installation;
let target: HookTarget;
let server: Awaited<ReturnType<Installation['admission']>>;

const selectNamespaces = (...values: string[]) => ({
  matchExpressions: [{ key: 'kubernetes.io/metadata.name', operator: 'In', values }],
});

function tryInvalidTemplate(): Promise<string> {
  const invalid = hookTemplate('invalid', cluster.namespace, { successCondition: 'result ==' });
  return cluster.exec('kubectl', ['create', '--dry-run=server', '-f', '-'], invalid).catch(String);
}

beforeAll(async () => {
  installation = new Installation(cluster.stack);
  target = await HookTarget.open();
  const onlyHere = selectNamespaces(cluster.namespace, fleetNamespace);
  server = await installation.admission(await installWebhooks(installation, onlyHere));
  // The API server takes a moment to load the webhooks.
  await eventually('the webhooks are called', tryInvalidTemplate, { until: (text) => text.includes('denied') });
});
afterAll(async () => {
  await cluster.kubectl('delete', 'validatingwebhookconfiguration/holdfast', '--ignore-not-found');
  await Promise.all([server?.kill(), target?.close()]);
});

test('an invalid HookTemplate is refused', async () => {
  expect(await tryInvalidTemplate()).toContain('successCondition');
});

test("the doctor's probe is answered only as a dry run", async () => {
  const answer = { status: 409, body: { reason: 'HoldfastProbe' } };
  expect(await probe(installation, cluster.namespace)).toMatchObject(answer);
  expect(await probe(installation, cluster.namespace, '')).toMatchObject({ status: 404 });
});

test('an eviction waits for the pre-delete hook', async () => {
  const game = await createGame(installation, target, cluster.namespace);
  expect(await game.evict()).toMatchObject({ status: 429 });
  game.setPlayers(0);
  const { metadata } = await game.untilRun('Successful');
  const workflow = cluster.temporal.workflow.getHandle(`hookrun/${cluster.namespace}/${metadata.name}`);
  await expect
    .poll(() => readNotes(workflow))
    .toEqual([
      expect.stringMatching(/^asked for by `an eviction by \S+ \(not verified\)`$/),
      expect.stringContaining('metric `players` Successful: measured `0`'),
      expect.stringContaining(`, pre-delete hook of pod \`${game.name}\``),
    ]);
  const { typedSearchAttributes } = await workflow.describe();
  expect(typedSearchAttributes.get(workloadAttribute)).toBe(`gamedeployment/${cluster.namespace}/game`);
  expect(await game.evict()).toMatchObject({ status: 201 });
});

test('a claimed pod stays until it is released, and is retired before it is deleted', async () => {
  const spec = { ...WITHOUT_HOOK, fleet: { maxPods: 1 } };
  const game = await createGame(installation, target, fleetNamespace, { spec });
  await game.claim();
  const body = { message: expect.stringContaining('is claimed') };
  expect([await game.evict(), await game.delete()]).toMatchObject([
    { status: 429, body },
    { status: 403, body },
  ]);

  // Holdfast also deletes a retired pod. The finalizer keeps it visible, whichever deletion comes first.
  await game.patchMetadata({ finalizers: ['example.com/keep'] });
  await game.release();
  await game.untilFree();
  expect(await game.delete()).toMatchObject({ status: 200 });
  // If Holdfast's deletion came first, the response has the pod as it was before the webhook retired it.
  const metadata = { labels: { [STATE_LABEL]: 'retired' }, deletionTimestamp: expect.any(String) };
  expect(await game.read()).toMatchObject({ metadata });
  await game.patchMetadata({ finalizers: null });
});

describe("with the chart's defaults", () => {
  const name = 'holdfast-drains';
  const [drained, undrained] = [`${cluster.namespace}-drained`, `${cluster.namespace}-undrained`];
  beforeAll(async () => {
    const env = await installWebhooks(installation, selectNamespaces(drained, undrained), { enabled: false, name });
    const drainServer = await installation.admission(env);
    return async () => {
      await cluster.kubectl('delete', `validatingwebhookconfiguration/${name}`);
      await drainServer.kill();
    };
  });

  test('a drain waits for a player', async () => {
    const game = await createGame(installation, target, drained, { nodeName: CORDONED_NODES.drain });
    await untilCalled(installation, drained);
    // Other tests put pods on every node of the shared cluster, and this drain must leave those alone.
    await game.patchMetadata({ labels: { drained } });
    const drain = game.kubectl('drain', CORDONED_NODES.drain, `--pod-selector=drained=${drained}`);
    await game.untilRun('Running');
    expect(await game.evict()).toMatchObject({ status: 429 });
    game.setPlayers(0);
    expect(await drain).toContain(`pod/${game.name} evicted`);
  });

  test('without a cordon, a request starts no hook, and names the command that does', async () => {
    const game = await createGame(installation, target, undrained);
    await untilCalled(installation, undrained);
    const command = `restart --pod ${game.name} -n ${undrained}`;
    const body = { message: expect.stringContaining(`holdfast ${command}`) };
    expect([await game.evict(), await game.delete()]).toMatchObject([
      { status: 429, body },
      { status: 403, body },
    ]);
    expect(await game.runs()).toEqual([]);
    expect(await cluster.holdfast(...command.split(' '))).toContain('restarts as soon as it may stop');
    await game.untilRun('Running');
    game.setPlayers(0);
    await game.untilRemoved();
  });
});

test('with maxDrainSeconds, a drain ends in spite of a player, and neither edits nor a restart move its start', async () => {
  const [name, namespace] = ['holdfast-capped', `${cluster.namespace}-capped`];
  const options = { enabled: false, name, values: { maxDrainSeconds: 3600 } };
  const env = await installWebhooks(installation, selectNamespaces(namespace), options);
  let capServer = await installation.admission(env);
  onTestFinished(async () => {
    await cluster.kubectl('delete', `validatingwebhookconfiguration/${name}`);
    await capServer.kill();
  });
  const game = await createGame(installation, target, namespace, { nodeName: CORDONED_NODES.drainCap });
  await untilCalled(installation, namespace);
  const askDeadline = async () => /ends the wait at (\S+Z)/.exec(JSON.stringify((await game.evict()).body))?.[1];
  const deadline = await eventually('a refusal tells the deadline', askDeadline);
  await game.kubectl('delete', 'hookruns', '--all', '--wait=false');
  await game.patchMetadata({ annotations: { 'holdfast.dev/eviction-refused-at': new Date().toISOString() } });
  expect(await eventually('a refusal tells it again', askDeadline)).toBe(deadline);

  const { uid } = (await cluster.get(`node/${CORDONED_NODES.drainCap}`)).metadata;
  const leaseRef = [`lease/holdfast-drain-${uid}`, '--namespace=holdfast-system'] as const;
  const renewTime = new Date(Date.now() - 300_000).toISOString().replace('Z', '000Z');
  await cluster.exec('kubectl', ['patch', ...leaseRef, '--type=merge', '-p', JSON.stringify({ spec: { renewTime } })]);
  expect(await eventually('a refusal renews the Lease', askDeadline)).toBe(deadline);

  await capServer.kill();
  capServer = await installation.admission({ ...env, HOLDFAST_MAX_DRAIN_SECONDS: '1' });
  await eventually('the pod is evicted', () => game.evict(), { until: ({ status }) => status === 201 });
  const lease = await cluster.get(...leaseRef);
  expect(Date.parse(lease.spec.renewTime)).toBeGreaterThan(Date.parse(renewTime));
  expect(Date.parse(lease.metadata.creationTimestamp) + 3_600_000).toBe(Date.parse(deadline));
});
