/** `holdfast get` on objects that no controller has seen. */
import { Socket } from 'node:net';
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import { parse } from 'yaml';
import { runCommand } from '../../../apps/cli/command.ts';
import { findPorts } from '../../../tools/devstack/ports.ts';
import type { Devstack } from '../../../tools/devstack/stack.ts';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { NAMESPACE, startTestCluster } from '../../support/test-cluster.ts';
import { createAccount } from '../commands/accounts.ts';
import { type ExecResult, gameDeployment, Installation } from '../workers/installation.ts';

const OTHER = `${NAMESPACE}-other`;
/** Other files use the same API server, so the names must be unique there. */
const [ONCE, TWICE] = [`once-${NAMESPACE}`, `twice-${NAMESPACE}`];

const { apiVersion, spec } = gameDeployment('lobby', 'game:1');
const { selector, template } = spec;
const PAGES = [
  { kind: 'GameDeployment', apiVersion, spec },
  { kind: 'GameStatefulSet', apiVersion, spec: { selector, template, serviceName: 'lobby' } },
  { kind: 'Deployment', apiVersion: 'apps/v1', spec: { selector, template } },
  { kind: 'Release', apiVersion: 'holdfast.dev/v1alpha1', spec: { version: '1', stages: [{ name: 'all', selector }] } },
];
const HOOK_RUN = {
  kind: 'HookRun',
  apiVersion,
  spec: { metrics: [{ name: 'players', provider: { web: { url: 'http://game.test', jsonPath: '{$.n}' } } }] },
};

let stack: Devstack;
let commands: Commands;

beforeAll(async () => {
  stack = await startTestCluster();
  const { closed } = await findPorts(['closed']);
  commands = commandsFor({ ...stack.env, TEMPORAL_ADDRESS: `127.0.0.1:${closed}` }, NAMESPACE);
  await commands.kubectl('create', 'namespace', OTHER);
  const places = [
    { namespace: OTHER, name: ONCE },
    { namespace: OTHER, name: TWICE },
    { namespace: NAMESPACE, name: TWICE },
  ];
  const items = [...PAGES, HOOK_RUN].flatMap((object) => places.map((metadata) => ({ ...object, metadata })));
  await commands.apply({ apiVersion: 'v1', kind: 'List', items });
});
afterAll(() => stack?.stop());

describe('a name with --all-namespaces', () => {
  const get = (...args: string[]) => commands.holdfast('get', ...args, '-A');

  test.each(PAGES)('finds a $kind in another namespace, and prints it as --namespace does', async ({ kind }) => {
    expect(await get(kind, ONCE)).toContain(`${kind} ${OTHER}/${ONCE}`);
    expect(await get(kind, ONCE, '-ojson')).toBe(await commands.holdfast('get', kind, ONCE, '-n', OTHER, '-ojson'));
  });

  test.each([...PAGES, HOOK_RUN])('shows every $kind of that name', async ({ kind }) => {
    const text = await get(`${kind}/${TWICE}`);
    for (const namespace of [NAMESPACE, OTHER]) expect(text).toContain(`${kind} ${namespace}/${TWICE}`);
    expect(JSON.parse(await get(kind, TWICE, '-ojson'))).toMatchObject([{ kind }, { kind }]);
  });

  test('fails if no namespace has it', async () => {
    const stderr = `holdfast: There is no gamedeployment/${NAMESPACE} in any namespace\n`;
    expect(await commands.tryHoldfast('get', 'gd', NAMESPACE, '-A')).toEqual({ code: 1, stdout: '', stderr });
  });

  test('shows a user who may read one namespace the object there, with a warning', async () => {
    const rules = [{ apiGroups: ['*'], resources: ['*'], verbs: ['get', 'list'] }];
    const reader = await createAccount(new Installation(stack), 'reader', rules, NAMESPACE);
    const { code, stdout, stderr } = await reader.holdfast(`get gd/${TWICE} -A -ojson`);
    expect(stderr).toBe(`holdfast: warning: you may not search all namespaces; looking only in ${NAMESPACE}\n`);
    expect([code, JSON.parse(stdout).namespace]).toEqual([0, NAMESPACE]);
  });

  test('is refused by a command that changes things', async () => {
    const { code, stderr } = await commands.tryHoldfast('vm', 'recover', 'db', '--node=node-1', '-A');
    expect([code, stderr]).toEqual([2, expect.stringContaining('several namespaces may have: use --namespace')]);
  });
});

describe('a mistyped object', () => {
  const [typo, gd, deploy] = [`twcie-${NAMESPACE}`, `gamedeployment/${TWICE}`, `deployment/${TWICE}`];
  const threeKinds = `${gd} or gamestatefulset/${TWICE} or ${deploy}`;
  const hintOf = ({ code, stderr }: ExecResult) => [code, ...stderr.trimEnd().split('\n').slice(1)];

  test.each([
    [`get ${TWICE}`, 2, threeKinds],
    [`get gd/${typo}`, 1, threeKinds],
    [`get hook/${typo} -A`, 1, `hookrun/${TWICE} or ${gd} or gamestatefulset/${TWICE}`],
    [`claim ${typo} --id=a`, 2, gd],
    [`set image ${TWICE} game=game:2`, 2, threeKinds],
    [`status gsst/${TWICE}`, 2, 'the kind gsts'],
  ])('`%s` exits with %i and suggests %s', async (line, code, meant) => {
    expect(hintOf(await commands.tryHoldfast(...line.split(' ')))).toEqual([code, `Did you mean ${meant}?`]);
  });

  test('a user who may not list gets only the objects of exactly that name, and no further error', async () => {
    const rules = [{ apiGroups: ['apps'], resources: ['deployments'], verbs: ['get'] }];
    const { holdfast } = await createAccount(new Installation(stack), 'getter', rules, NAMESPACE);
    expect(hintOf(await holdfast(`get ${TWICE}`))).toEqual([2, `Did you mean ${deploy}?`]);
    expect(hintOf(await holdfast(`get deploy/${typo}`))).toEqual([1]);
    expect(hintOf(await holdfast(`get ${typo}`))).toEqual([2, expect.stringContaining('put its kind first')]);
  });
});

test.each(['gd', 'deploy', 'release', 'hook', `hook/${TWICE}`])('%s has managedFields only in JSON', async (target) => {
  const print = (format: string) => commands.holdfast('get', target, '-o', format);
  const [yaml, json] = [await print('yaml'), await print('json')];
  expect(json).toContain('managedFields');
  expect(parse(yaml)).toEqual(JSON.parse(json, (key, value) => (key === 'managedFields' ? undefined : value)));
});

describe('without Temporal', () => {
  afterEach(() => {
    vi.unstubAllEnvs();
    vi.restoreAllMocks();
  });

  /** Runs in this thread, where the default port can be made to refuse: the machine may run a Temporal there. */
  async function runWithOnlyKubeconfig(...args: string[]): Promise<string> {
    for (const name of Object.keys(process.env)) if (name.startsWith('TEMPORAL_')) vi.stubEnv(name, undefined);
    vi.stubEnv('TEMPORAL_CONFIG_FILE', `${stack.dir}/no-such-file.toml`);
    const { connect } = Socket.prototype;
    vi.spyOn(Socket.prototype, 'connect').mockImplementation(function (this: Socket, ...options) {
      if (!JSON.stringify(options, ['port']).includes(':7233}')) return connect.apply(this, options);
      return this.destroy(Object.assign(new Error('refused'), { code: 'ECONNREFUSED' }));
    });
    const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
    await runCommand([process.execPath, 'holdfast', ...args, '--kubeconfig', stack.kubeconfig]);
    return write.mock.calls.map(([text]) => text).join('');
  }

  test('the page reports no problem if no address is set', async () => {
    const page = await runWithOnlyKubeconfig('get', 'gd', TWICE);
    expect(page).toContain('according to the workload status');
    expect(page).not.toMatch(/Temporal:|TEMPORAL_ADDRESS|ECONNREFUSED/);
  });

  test('the JSON says that no address is set', async () => {
    const { rollout } = JSON.parse(await runWithOnlyKubeconfig('get', 'gd', TWICE, '-ojson'));
    expect(rollout).toEqual({ from: 'status', why: 'TEMPORAL_ADDRESS is not set' });
  });

  test('the page reports an address that is set and does not answer', async () => {
    const page = (await commands.holdfast('get', 'gd', TWICE)).replace(/\s+/g, ' ');
    expect(page).toMatch(/Temporal: Cannot connect to Temporal at 127\.0\.0\.1:\d+ .*: the connection is refused/);
  });
});
