/** Runs HookRuns with the providers `players` and `rcon` against servers on loopback. */
import { readFileSync } from 'node:fs';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { parse } from 'yaml';
import { API_GROUP } from '../../../crds/api.ts';
import type { HookRun, HookRunSpec } from '../../../crds/hook-run.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { MetricProvider, RconProvider } from '../../../crds/provider.ts';
import { pause } from '../../../kubernetes/deadline.ts';
import { startA2sServer } from '../../../test/support/a2s-server.ts';
import { FakeHookApi } from '../../../test/support/fixtures/fake-hook-api.ts';
import { catchProviderError, ProviderFixture } from '../../../test/support/fixtures/provider.ts';
import { RCON_PASSWORD, startRconServer } from '../../../test/support/rcon-server.ts';
import { useTestClock } from '../../../test/support/test-clock.ts';
import type { AddressRules } from '../http/addresses.ts';
import { type HookPorts, measureRun } from '../measure-run.ts';
import { SecretReader } from '../secrets.ts';
import { callProvider } from './registry.ts';
import type { ProviderContext } from './types.ts';

useTestClock('ticking');

const RUN = { namespace: 'default', name: 'run', uid: 'u1' };
const RCON: RconProvider = { port: 'rcon', passwordSecretRef: { name: 'rcon', key: 'password' }, command: 'list' };

function buildPod(ports: Record<string, number>): Pod {
  const owner = {
    apiVersion: `${API_GROUP}/v1alpha1`,
    kind: 'GameDeployment',
    name: 'lobby',
    uid: 'w',
    controller: true,
  };
  const declared = Object.entries(ports).map(([name, containerPort]) => ({ name, containerPort }));
  const status = { name: 'game', image: '', imageID: '', ready: true, restartCount: 0, state: { running: {} } };
  return {
    metadata: { namespace: 'default', name: 'lobby-0', uid: 'p1', ownerReferences: [owner] },
    spec: { containers: [{ name: 'game', ports: declared }] },
    status: { podIP: '127.0.0.1', containerStatuses: [status] },
  };
}

async function setUp(output: (command: string) => string | undefined = () => 'Saved the game', rules?: AddressRules) {
  const game = await startA2sServer();
  onTestFinished(() => game.close());
  const { port, commands, logins } = await startRconServer('Minecraft', output);
  const pod = buildPod({ query: game.port, rcon: port });
  const workload = {
    metadata: { namespace: 'default', uid: 'w' },
    spec: { players: { protocol: 'A2S', port: 'query' }, template: {} },
  };
  const api = new FakeHookApi();
  api.client.put('pods', pod);
  const fixture = new ProviderFixture(rules);
  fixture.secrets.rcon = {
    password: RCON_PASSWORD,
    wrong: 'wrong',
    lines: 'one\nstop',
    rotated: 'new',
    'rotated.previous': RCON_PASSWORD,
  };
  const context = fixture.context({ PodName: 'lobby-0' }, { run: { ...RUN, podUid: 'p1' } });
  const ports = {
    ...context.ports,
    client: api.client,
    stores: { pods: { get: () => pod }, gameDeployments: { get: () => workload } },
    secrets: new SecretReader(context.ports.client, Date.now),
    recorder: { record: () => {} },
  } as unknown as HookPorts;
  const measure = (provider: MetricProvider, overrides?: Partial<ProviderContext>): Promise<string> =>
    catchProviderError(callProvider(provider, { ...context, ports, ...overrides }));
  const run = async (spec: HookRunSpec) => {
    const args = [{ name: 'PodName', value: 'lobby-0' }, ...(spec.args ?? [])];
    api.run = { metadata: { ...RUN, resourceVersion: '1' }, spec: { ...spec, args } } as HookRun;
    let lastHeartbeat: HookRun['status'];
    const heartbeat = (status: HookRun['status']): void => {
      lastHeartbeat = status;
    };
    for (;;) {
      const result = await measureRun(ports, RUN, { signal: context.signal, lastHeartbeat, heartbeat });
      if (result.state === 'ended') return api.run.status ?? {};
      await pause(result.againInMs, undefined);
    }
  };
  return { game, commands, logins, pod, workload, api, ports, measure, run };
}

describe.each<[string, MetricProvider]>([
  ['players', { players: {} }],
  ['rcon', { rcon: RCON }],
])('%s sends nothing', (_name, provider) => {
  test.each<[RegExp, (pod: Pod) => object]>([
    [/is not the pod that this hook was started for/, ({ metadata }) => ({ metadata: { ...metadata, uid: 'p2' } })],
    [/(spec.players.port is query|rcon: port is rcon), which no container declares/, () => buildPod({})],
    [/container game is not running/, ({ status }) => ({ status: { ...status, containerStatuses: [] } })],
    [/is not running/, ({ status }) => ({ status: { ...status, phase: 'Failed' } })],
    [/the pod has no IP address/, ({ status }) => ({ status: { ...status, podIP: undefined } })],
  ])('and reports %s', async (message, change) => {
    const { pod, api, measure, game, commands } = await setUp();
    api.client.put('pods', Object.assign(pod, change(pod)));
    expect([await measure(provider), game.queries, commands]).toEqual([expect.stringMatching(message), 0, []]);
  });

  test('to a denied address', async () => {
    const { measure, game, commands } = await setUp(undefined, { deny: ['127.0.0.1'], allow: [] });
    expect([await measure(provider), game.queries, commands]).toEqual([expect.stringMatching(/--hook-deny/), 0, []]);
  });
});

test('players reads only the caches, and only the workload that controls the pod', async () => {
  const { game, api, workload, measure } = await setUp();
  const get = vi.spyOn(api.client, 'get');
  const patch = vi.fn().mockResolvedValue({});
  Object.assign(api.client, { patch });
  game.players = 3;
  expect(await measure({ players: {} })).toBe('no problem: {"value":3}');
  expect(patch.mock.calls[0]?.[2]).toMatchObject({
    body: { metadata: { labels: { 'holdfast.dev/players': 'occupied' } } },
  });
  workload.metadata.uid = 'successor';
  expect(await measure({ players: {} })).toContain('does not belong to a workload with spec.players');
  expect(get).not.toHaveBeenCalled();
});

test('--hook-providers can disable rcon, but not players', async () => {
  const { ports, run } = await setUp();
  ports.providerPolicy = { providers: [] };
  expect((await run({ metrics: [{ name: 'm', provider: { players: {} } }] })).phase).toBe('Successful');
  expect((await run({ metrics: [{ name: 'm', provider: { rcon: RCON } }] })).message).toContain(
    'rcon provider is disabled',
  );
});

test.each([
  [
    'wrong',
    'the server refuses the password. After a rotation, add the old value to Secret rcon under the key wrong.previous',
  ],
  ['lines', 'the password has a character that the protocol Source cannot send'],
])('rcon names the field of a bad password: %s', async (key, message) => {
  const { measure, commands } = await setUp();
  const rcon = { ...RCON, passwordSecretRef: { name: 'rcon', key } };
  expect(await measure({ rcon })).toContain(`provider.rcon.passwordSecretRef: ${message}`);
  expect(commands).toEqual([]);
});

test('rcon reaches a game from before a rotation, runs each command once, and masks the old password', async () => {
  const { run, api, commands, logins } = await setUp(() => `rcon_password is ${RCON_PASSWORD}`);
  const rcon = { ...RCON, passwordSecretRef: { name: 'rcon', key: 'rotated' } };
  const metrics = ['announce', 'save'].map((name) => ({ name, provider: { rcon } }));
  expect((await run({ policy: 'Ordered', metrics })).phase).toBe('Successful');
  expect([commands, logins]).toEqual([
    ['list', 'list'],
    ['new', RCON_PASSWORD, RCON_PASSWORD],
  ]);
  expect(JSON.stringify(api.writes)).not.toContain('hunter2');
});

test('rcon masks a password that the server repeats', async () => {
  const { run, api } = await setUp(() => `rcon_password is ${RCON_PASSWORD}`);
  await run({ metrics: [{ name: 'm', successCondition: 'result == "ok"', provider: { rcon: RCON } }] });
  expect(JSON.stringify(api.writes)).toContain('rcon_password is ***');
  expect(JSON.stringify(api.writes)).not.toContain('hunter2');
});

test('rcon lets no argument add a command, or cut one off', async () => {
  const { run, commands } = await setUp();
  const metrics = [{ name: 'm', provider: { rcon: { ...RCON, command: 'say "{{ args.text }}"; save' } } }];
  for (const value of ['a; quit', 'a\nquit', 'a\rquit', 'a\0', 'a" b', 'a\\', 'é'.repeat(450)]) {
    const message = expect.stringContaining('provider.rcon.command');
    expect(await run({ metrics, args: [{ name: 'text', value }] })).toMatchObject({ phase: 'Error', message });
  }
  await run({ metrics, args: [{ name: 'text', value: "it's time" }] });
  expect(commands).toEqual([`say "it's time"; save`]);
});

test('rcon stops waiting at an abort, or at its timeout', async () => {
  const { measure, commands } = await setUp(() => undefined);
  const controller = new AbortController();
  const results = [measure({ rcon: RCON }, { signal: controller.signal }), measure({ rcon: RCON })];
  await expect.poll(() => commands).toHaveLength(2);
  controller.abort(new Error('aborted'));
  expect(await results[0]).toBe('aborted');
  vi.advanceTimersByTime(30_000);
  expect(await results[1]).toContain('provider.rcon: no reply within 30 s');
});

test.each([
  { players: 0, saved: 'Saved the game', minutes: 0, phase: 'Successful' },
  { players: 1, saved: 'Saved the game', minutes: 10, phase: 'Successful' },
  { players: 0, saved: 'Unable to save the game', minutes: 0, phase: 'Failed' },
])('the recipe announces, waits and saves: %j', async ({ players, saved, minutes, phase }) => {
  const page = readFileSync(new URL('../../../docs/reference/hook-providers.md', import.meta.url), 'utf8');
  const recipe = parse(page.split(/```(?:yaml)?/).find((block) => block.includes('name: restart-politely')) ?? '');
  const { game, commands, ports, run } = await setUp((command) => (command.startsWith('save') ? saved : ''));
  game.players = players;
  const { query } = ports.players;
  const skipInterval = (): void => void setImmediate(() => vi.advanceTimersByTime(10_000));
  ports.players = { query: (request) => query(request).finally(skipInterval) };
  const startMs = Date.now();
  const result = await run(recipe.spec);
  expect([result.phase, Math.round((Date.now() - startMs) / 60_000)]).toEqual([phase, minutes]);
  expect(commands).toEqual(['say This server restarts within ten minutes.', 'save-all flush']);
});
