/** The plugins behind a real API server. The devstack's Kubernetes components act as admin, who is not exempt. */

import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { stateOf } from '../../../core/claims/claim.ts';
import { waitEndOf } from '../../../core/players/deadline.ts';
import { CLAIMED_AT_ANNOTATION } from '../../../crds/api.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import { readMetrics } from '../../../tools/devstack/metrics.ts';
import { stopNode } from '../../../tools/devstack/nodes.ts';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { HookTarget } from '../hooks/hook-target.ts';
import { Installation } from '../workers/installation.ts';
import { writeServiceAccountKubeconfig } from '../workers/kubeconfigs.ts';
import { annotatedDeployment, createGame, hookTemplate, installWebhooks, WITHOUT_HOOK } from './fixture.ts';

vi.setConfig({ maxConcurrency: 6 });

let installation: Installation;
let cluster: Commands;
let target: HookTarget;
let controller: Awaited<ReturnType<Installation['controller']>>;
let server: typeof controller;
let serverEnv: Record<string, string>;
let controllerEnv: Record<string, string>;

beforeAll(async () => {
  target = await HookTarget.open();
  installation = await Installation.open({ nodes: 4 });
  cluster = commandsFor(installation.stack.env);
  await cluster.holdfast('install');
  await cluster.apply(hookTemplate('stored', 'default', { successCondition: 'result ==' }));
  await cluster.apply(annotatedDeployment('stored', 'default', 'steps: [{setWeight: 20}]'));
  serverEnv = await installWebhooks(installation);
  controllerEnv = { KUBECONFIG: await writeServiceAccountKubeconfig(installation), HOLDFAST_OUTAGE_AFTER_SECONDS: '5' };
  [controller, server] = await Promise.all([installation.controller(controllerEnv), installation.admission(serverEnv)]);
});
afterAll(async () => {
  await Promise.all([controller?.kill(), server?.kill()]);
  await Promise.all([installation?.close(), target?.close()]);
});

const newGame = (namespace: string, options = {}) => createGame(installation, target, namespace, options);
const refused = (status: number, text: string) => ({ status, body: { message: expect.stringContaining(text) } });
const EVICTED = { status: 201 };
const OVERRIDE = 'holdfast.dev/allow-removal=true';
const SKIP_HOOK = 'holdfast.dev/allow-removal-without-hook=true';

function backdate({ metadata: { name, namespace } }: HookRun) {
  const patch = `--patch=${JSON.stringify({ status: { finishedAt: new Date(Date.now() - 61_000) } })}`;
  return cluster.kubectl('patch', 'hookrun', name, `-n=${namespace}`, '--subresource=status', '--type=merge', patch);
}

describe.concurrent('pod removal', () => {
  test.each(['GameDeployment', 'GameStatefulSet'])('requests for a pod of a %s wait for one run', async (kind) => {
    const game = await newGame(kind.toLowerCase(), { kind });
    const replies = await Promise.all([game.evict(), game.evict(), game.delete(), game.deleteCollection()]);
    expect(replies).toMatchObject([429, 429, 403, 403].map((status) => refused(status, SKIP_HOOK)));
    expect(await game.runs()).toHaveLength(1);
    game.setPlayers(0);
    await game.untilRun('Successful');
    expect(await game.evict()).toMatchObject(EVICTED);
  });

  test('an old failure and an old success each run the hook again', async () => {
    const game = await newGame('old-results');
    game.setPlayers('not a number');
    await game.evict();
    const failed = await game.untilRun('Error');
    expect(await game.evict()).toMatchObject(refused(429, 'ended as Error. To run it again'));
    await backdate(failed);
    game.setPlayers(0);
    expect(await game.evict()).toMatchObject(refused(429, 'has started again'));
    await backdate(await game.untilRun('Successful'));
    game.setPlayers(2);
    expect(await Promise.all([game.delete(), game.delete()])).toMatchObject([{ status: 403 }, { status: 403 }]);
    await game.untilRun('Running');
  });

  test('dry runs and evictions of another UID start nothing, and the override counts at once', async () => {
    const game = await newGame('dry-run', { nodeName: 'node-4' });
    await game.kubectl('delete', 'pod', game.name, '--dry-run=server');
    await game.kubectl('drain', 'node-4', '--dry-run=server');
    expect(await game.evict({ preconditions: { uid: 'other' } })).toMatchObject({ status: 409 });
    await game.kubectl('annotate', 'pod', game.name, SKIP_HOOK);
    expect(await game.evict()).toMatchObject(EVICTED);
    expect(await game.runs()).toEqual([]);
    const warnings = () => game.kubectl('get', 'events', '--field-selector=reason=RemovedBeforeHook');
    expect(await eventually('the workload has a Warning', warnings, { until: (text) => text !== '' })).toMatch(
      new RegExp(`Warning .*gamedeployment/game .*${game.name} was removed before .*allow-removal`),
    );
  });

  test('a PodDisruptionBudget still applies after the hook', async () => {
    const game = await newGame('budget');
    await game.kubectl('create', 'pdb', 'game', '--selector=app=game', '--min-available=1');
    game.setPlayers(0);
    await game.evict();
    await game.untilRun('Successful');
    expect(await game.evict()).toMatchObject(refused(429, 'disruption budget'));
    expect(await game.delete()).toMatchObject({ status: 200 });
  });

  test('follows the run of a scale-in, and lets Holdfast delete the pod after a skip', async () => {
    const game = await newGame('scale-in');
    await game.kubectl('scale', 'gamedeployment/game', '--replicas=0');
    const { name } = (await game.untilRun('Running')).metadata;
    expect(await game.evict()).toMatchObject(refused(429, `HookRun ${name} is running`));
    game.setPlayers('not a number');
    await game.untilRun('Error');
    expect(await game.evict()).toMatchObject(refused(429, 'holdfast retry gamedeployment/game'));
    expect(await game.runs()).toHaveLength(1);
    const skip = () => cluster.holdfast('skip', 'gamedeployment/game', '--namespace=scale-in', `--pod=${game.name}`);
    await eventually('the skip is accepted', skip);
    await game.untilRemoved();
  });

  test('does not block the deletion of a namespace while the hook runs', async () => {
    const game = await newGame('namespace-deletion');
    expect(await game.evict()).toMatchObject({ status: 429 });
    await game.kubectl('delete', 'namespace', 'namespace-deletion', '--wait=false');
    await game.untilRemoved();
  });

  test('taint eviction waits for the hook, and the leader finishes it', async () => {
    const game = await newGame('taint-eviction', { nodeName: 'node-2' });
    await game.kubectl('taint', 'node', 'node-2', 'broken:NoExecute');
    await game.untilRun('Running');
    expect((await game.read()).metadata.deletionTimestamp).toBeUndefined();
    game.setPlayers(0);
    await game.untilRemoved();
  });

  test('restart --pod checks every name first, and with --force runs the hook once more, unless --skip-hook is added', async () => {
    const game = await newGame('forced');
    const restart = (...args: string[]) => cluster.holdfast('restart', '--namespace=forced', ...args);
    await expect(restart('--pod', game.name, '--pod=typo', '--force')).rejects.toThrow('Pod typo does not exist');
    await expect(restart('gd/other', '--pod', game.name)).rejects.toThrow('does not belong to other');
    await expect(restart('gd/game', '--force')).rejects.toThrow('--force needs --pod');
    expect(await restart('--pod', game.name, '--force', '--dry-run')).toContain('(dry run)');
    expect((await game.read()).metadata.annotations).not.toHaveProperty(['holdfast.dev/allow-removal']);
    await game.evict();
    await game.untilRun('Running');
    await expect(restart('--pod', game.name, '--force', '--timeout=1s')).rejects.toThrow(/still runs.*--skip-hook/s);
    await eventually('the last attempt runs', async () =>
      (await game.runs()).some((run) => waitEndOf(run) && run.status),
    );
    expect(await game.delete()).toMatchObject(refused(403, SKIP_HOOK));
    // The attempt ends with an error.
    game.setPlayers('not a number');
    await game.untilRemoved();

    const saved = await newGame('saved');
    saved.setPlayers(0);
    expect(await cluster.holdfast('restart', '--namespace=saved', '--pod', saved.name, '--force')).toBe(
      `pod/${saved.name} deleted\n`,
    );
    expect(target.requestCount('/saved')).toBe(1);

    const skipped = await newGame('skipped');
    await cluster.holdfast('restart', '--namespace=skipped', '--pod', skipped.name, '--skip-hook');
    await skipped.untilRemoved();
    expect(target.requestCount('/skipped')).toBe(0);
  });

  test('does not block the drain of a dead node', async () => {
    const game = await newGame('dead-node', { nodeName: 'node-3' });
    expect(await game.evict()).toMatchObject({ status: 429 });
    await stopNode(installation.stack.api, 'node-3');
    await eventually('the pod is evicted', game.evict, { until: ({ status }) => status === 201 });
  });

  test('does not block an unrelated pod', async () => {
    await cluster.kubectl('run', 'plain', '--image=plain', '--overrides={"spec":{"nodeName":"node-1"}}');
    await cluster.waitFor('pod/plain', 'Ready');
    const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name: 'plain' } };
    const path = '/api/v1/namespaces/default/pods/plain/eviction';
    expect(await installation.stack.api('POST', path, eviction)).toMatchObject(EVICTED);
  });
});

describe.concurrent('pods of a fleet', () => {
  const fleet = { maxPods: 2, claimSeconds: 3600 };

  test('a free pod is retired, but not by a dry run, and Holdfast deletes it after the hook', async () => {
    const game = await newGame('fleet-free', { spec: { fleet } });
    await game.untilFree();
    expect(await game.evict({ dryRun: ['All'] })).toMatchObject(EVICTED);
    expect(stateOf(await game.read())).toBe('free');
    expect(await game.evict()).toMatchObject(refused(429, 'pre-delete hook'));
    expect(stateOf(await game.read())).toBe('retired');
    game.setPlayers(0);
    await game.untilRemoved();
  });

  test('a claim starts no hook until it expires, and then the hook decides', async () => {
    const game = await newGame('fleet-expiry', { spec: { fleet } });
    await game.claim();
    expect(await game.evict()).toMatchObject(refused(429, 'is claimed'));
    expect(await game.runs()).toEqual([]);
    await game.patchMetadata({ annotations: { [CLAIMED_AT_ANNOTATION]: new Date(Date.now() - 3_600_000) } });
    expect(await game.evict()).toMatchObject(refused(429, 'pre-delete hook'));
    expect(stateOf(await game.read())).toBe('claimed');
    game.setPlayers(0);
    await game.untilRemoved();
  });

  test('an expired claim ends before its eviction, so that nobody joins it', async () => {
    const game = await newGame('fleet-fence', { spec: { fleet } });
    await game.claim();
    // Otherwise the planner could delete the pod first.
    await game.kubectl('annotate', 'gamedeployment/game', 'holdfast.dev/suspend=true');
    await game.kubectl(
      'wait',
      'gamedeployment/game',
      '--for=jsonpath={.status.conditions[?(@.type=="Ready")].reason}=Suspended',
      '--timeout=-1s',
    );
    const annotations = { [CLAIMED_AT_ANNOTATION]: new Date(Date.now() - 3_600_000) };
    await game.patchMetadata({ annotations, finalizers: ['example.com/keep'] });
    game.setPlayers(0);
    await eventually('the pod is evicted', game.evict, { until: ({ status }) => status === EVICTED.status });
    expect(stateOf(await game.read())).toBe('retired');
    await game.patchMetadata({ finalizers: null });
  });

  test('a claim outlasts spec.fleet, and the override ends it with a Warning', async () => {
    const game = await newGame('fleet-removed', { spec: { ...WITHOUT_HOOK, fleet: { maxPods: 2 } } });
    await game.claim();
    await game.kubectl('patch', 'gamedeployment/game', '--type=merge', '--patch={"spec":{"fleet":null}}');
    expect(await game.deleteCollection()).toMatchObject(refused(403, OVERRIDE));
    await game.kubectl('annotate', 'pod', game.name, OVERRIDE);
    expect(await game.evict()).toMatchObject(EVICTED);
    const warnings = () => game.kubectl('get', 'events', '--field-selector=reason=RemovedWhileClaimed');
    expect(await eventually('the workload has a Warning', warnings, { until: (text) => text !== '' })).toContain(
      `${game.name} was removed while it was claimed`,
    );
  });
});

// The metric cannot show this, because it also counts a review that a stalled machine made too slow.
test('no removal has failed for a reason other than a slow API server', () => {
  const failure = /admission plugin failed|failed to check a pre-delete hook|failed to retire a pod/;
  expect(server.lines.filter((line) => failure.test(line))).toEqual([]);
});

describe('HookTemplates', () => {
  test('a refusal names each invalid field, and is counted', async () => {
    const invalid = hookTemplate('new', 'default', { successCondition: 'result >' }, { jsonPath: '{$.a[}' });
    const applied = cluster.apply(invalid);
    await expect(applied).rejects.toThrow('spec.metrics[0].successCondition: ');
    await expect(applied).rejects.toThrow('spec.metrics[0].provider.web.jsonPath: ');
    const metrics = await readMetrics(installation.stack, server.url);
    expect(metrics).toContain('holdfast_admission_requests_total{plugin="hook-templates",result="refused"} 1');
  });

  test('an invalid stored template accepts a label or a fix, but no other invalid spec', async () => {
    await cluster.kubectl('label', 'hooktemplate/stored', 'team=a');
    const invalid = hookTemplate('stored', 'default', { successCondition: 'result <' });
    await expect(cluster.apply(invalid)).rejects.toThrow('denied the request');
    expect(await cluster.apply(hookTemplate('stored', 'default'))).toContain('configured');
  });
});

test('an invalid canary annotation is refused, and rising partitions get a warning', async () => {
  const invalid = annotatedDeployment('web', 'default', 'steps: [{setWeight: 30}]');
  await expect(cluster.apply(invalid)).rejects.toThrow(
    'steps[0].setWeight is not a known field: write "weight: 30" with traffic, or else "canaryReplicas: 30%"',
  );
  await cluster.apply(annotatedDeployment('web', 'default'));
  await expect(cluster.apply(invalid)).rejects.toThrow('denied the request');
  const rising = 'holdfast.dev/canary=steps: [{partition: 10%}, {partition: 50%}]';
  await expect(cluster.kubectl('annotate', 'deployment/web', rising, '--warnings-as-errors')).rejects.toThrow(
    /Warning: .*steps\[1\]\.partition has no effect/,
  );
});

describe('outages', () => {
  let game: Awaited<ReturnType<typeof newGame>>;
  beforeAll(async () => {
    game = await newGame('outage');
  });

  test('a pod whose hook has passed gets no Warning', async () => {
    const events = await cluster.get('events', '--all-namespaces', '--field-selector=reason=RemovedBeforeHook');
    const namespaces = events.items.map(({ metadata }: HookRun) => metadata.namespace);
    expect(namespaces).toContain('forced');
    for (const passed of ['gamedeployment', 'gamestatefulset', 'budget', 'taint-eviction'])
      expect(namespaces).not.toContain(passed);
  });

  test('without Temporal, a pod stays protected until its hook passes', async () => {
    const [waiting, later] = await Promise.all([newGame('no-temporal'), newGame('no-temporal-later')]);
    expect(await waiting.evict()).toMatchObject({ status: 429 });
    await waiting.untilRun('Running');
    await installation.stack.process('temporal').kill();
    await controller.kill();
    expect([await waiting.evict(), await later.evict()]).toMatchObject([{ status: 429 }, { status: 429 }]);
    controller = await installation.spawnController(controllerEnv);
    await later.untilRun('Running');
    for (const each of [waiting, later]) {
      expect(await each.evict()).toMatchObject({ status: 429 });
      each.setPlayers(0);
      await eventually('the pod is evicted', each.evict, { until: ({ status }) => status === 201 });
    }
  });

  test('a controller with the admission flags serves the webhooks too', async () => {
    await server.kill();
    server = await installation.spawnController({ ...serverEnv, ...controllerEnv });
    await eventually('it is asked', game.evict, { until: ({ status }) => status === 429 });
  });

  test('without the server, webhooks that fail closed still honor the exemptions', async () => {
    await server.kill();
    const deleteAs = (user: string) =>
      game.kubectl('delete', 'pod', game.name, '--dry-run=server', `--as=${user}`, '--as-group=system:masters');
    const system = 'system:serviceaccount:kube-system';
    await expect(deleteAs(`${system}:cluster-autoscaler`)).rejects.toThrow('failed calling webhook');
    const exempt = [
      `${system}:namespace-controller`,
      'system:kube-scheduler',
      'system:node:node-1',
      'match"maker',
      'janitor',
    ];
    await Promise.all(exempt.map(deleteAs));
    const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name: game.name } };
    const evict = ['create', `--raw=/api/v1/namespaces/outage/pods/${game.name}/eviction`, '-f-'];
    await expect(
      cluster.exec('kubectl', [...evict, '--as=janitor', '--as-group=system:masters'], eviction),
    ).rejects.toThrow('failed calling webhook');
    await cluster.kubectl('label', 'hooktemplate/stored', 'outage=true');
    await cluster.kubectl('run', 'unrelated', '--image=plain');
    await cluster.kubectl('delete', 'pod/unrelated', '--wait=false');
    await game.kubectl('annotate', 'pod', game.name, OVERRIDE);
    expect(await game.delete()).toMatchObject({ status: 500 });
    await game.kubectl('annotate', 'pod', game.name, SKIP_HOOK);
    expect(await game.delete()).toMatchObject({ status: 200 });
  });

  test('without the server, a canary annotation is not checked', async () => {
    await server.kill();
    expect(await cluster.apply(annotatedDeployment('new', 'default', '{}'))).toContain('created');
  });
});
