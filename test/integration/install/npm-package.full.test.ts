/** The npm package, installed into an empty folder from a tarball and from a git URL. */
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import manifest from '../../../package.json' with { type: 'json' };
import { startDashboard } from '../../../tools/devstack/dashboard.ts';
import { findPorts } from '../../../tools/devstack/ports.ts';
import { run } from '../../../tools/devstack/run.ts';
import { readVersion } from '../../../workers/version.ts';
import { commandsFor, ROOT } from '../../support/commands.ts';
import { startController } from '../../support/faults/process.ts';
import { Installation } from '../workers/installation.ts';
import { runCanary } from './canary.ts';

const scratch = mkdtempSync(join(tmpdir(), 'holdfast-package-'));
const repository = join(scratch, 'repository');
let installation: Installation;

/** A repository with the working tree as its only commit, so that uncommitted changes are tested too. */
async function commitWorkingTree() {
  const files = await run('git', ['ls-files', '--cached', '--others', '--exclude-standard'], { cwd: ROOT });
  for (const file of files.trim().split('\n')) {
    if (existsSync(join(ROOT, file))) cpSync(join(ROOT, file), join(repository, file));
  }
  const env = { PATH: process.env.PATH, GIT_CONFIG_GLOBAL: '/dev/null' };
  const commit = 'git init && git add . && git -c user.name=test -c user.email=test@example.com commit -m test';
  await run('sh', ['-c', commit], { cwd: repository, env });
}

async function pack() {
  symlinkSync(join(ROOT, 'node_modules'), join(repository, 'node_modules'));
  await run('npm', ['pack'], { cwd: repository });
  return join(repository, `holdfast-${readVersion()}.tgz`);
}

const preload = (code: string) => `--import=data:text/javascript,${encodeURIComponent(code)}`;

beforeAll(async () => {
  await commitWorkingTree();
  installation = await Installation.open();
});
afterAll(async () => {
  await installation?.close();
  rmSync(scratch, { recursive: true, force: true });
});

describe.each([
  { name: 'tarball', source: pack },
  { name: 'git', source: async () => `git+file://${repository}` },
])('installed from $name', ({ name, source }) => {
  const folder = join(scratch, name);
  const bin = join(folder, 'node_modules', '.bin');
  const holdfast = join(bin, 'holdfast');

  beforeAll(async () => {
    mkdirSync(folder);
    const flags = ['--prefer-offline', '--no-audit', '--no-fund'];
    await run('npm', ['install', '--prefix=.', ...flags, await source()], { cwd: folder });
  });

  test('has JavaScript, the workflow bundle, the CRDs and the chart, and no sources or Node of its own', () => {
    const files = readdirSync(join(folder, 'node_modules', 'holdfast'), { recursive: true, encoding: 'utf8' });
    const wanted = [
      'dist/workflows.bundle.js',
      'dist/apps/dashboard/public/licenses.md',
      `dist/licenses/zod@${manifest.devDependencies.zod}/LICENSE`,
      'dist/agones-sdk/main.js',
      'dist/agones-sdk/wait-for-start.js',
      'allocator/proto/allocation.proto',
      'crds/generated/gamedeployments.yaml',
      'deploy/chart/Chart.yaml',
    ];
    expect(files).toEqual(expect.arrayContaining(wanted));
    const own = files.filter((file) => !file.startsWith('node_modules'));
    expect(own.filter((file) => /\.ts$|\btest\b|devstack/.test(file))).toEqual([]);
    expect(readdirSync(bin)).not.toContain('node');
  });

  test('runs install, the controller and a rollout, also as a kubectl plugin', async () => {
    const { env, binaries } = installation.stack;
    const cluster = commandsFor(env);
    expect(await cluster.exec(holdfast, ['install'])).toContain('are established');
    const listen = `127.0.0.1:${(await findPorts(['metrics'])).metrics}`;
    const controller = await startController({
      command: holdfast,
      args: ['controller', '--listen', listen],
      cwd: folder,
      env,
      readyUrl: `http://${listen}/readyz`,
    });
    onTestFinished(async () => void (await controller.stop()));
    const plugin = [`PATH=${bin}:${process.env.PATH}`, binaries.kubectl, 'holdfast'];
    await runCanary(cluster, name, (workload) => cluster.exec('env', [...plugin, 'resume', workload]));
  });

  test('serves the prebuilt dashboard, without Vite or Preact', async () => {
    const cache = join(folder, 'dashboard-cache');
    const { kubeconfig } = installation.stack;
    const dashboard = await startDashboard({ kubeconfig, entry: holdfast, env: { XDG_CACHE_HOME: cache } });
    onTestFinished(dashboard.stop);
    const html = await (await fetch(dashboard.url)).text();
    const script = await fetch(`${dashboard.origin}${/<script [^>]*src="([^"]+)"/.exec(html)?.[1]}`);
    expect([script.status, script.headers.get('content-type')]).toEqual([200, 'text/javascript; charset=utf-8']);
    expect(existsSync(join(cache, 'holdfast', 'dashboard')), 'no page is built at run time').toBe(false);
    expect(readdirSync(join(folder, 'node_modules')).filter((name) => /^(vite|preact|webpack)$/.test(name))).toEqual(
      [],
    );
  });

  test('client commands do not load the worker, and a completion no command', async () => {
    const printFiles = preload(`
      import { registerHooks } from 'node:module';
      registerHooks({ load(url, context, next) { console.log(url); return next(url, context); } });`);
    const filesOf = (...args: string[]) =>
      commandsFor(installation.stack.env).exec(process.execPath, [printFiles, holdfast, ...args]);
    const get = await filesOf('get', `gd/${name}`);
    expect(get).toContain('/everyday-');
    expect(get).not.toContain('core-bridge');
    const completion = await filesOf('__complete', 'get', 'gd/');
    expect(completion.split('\n')).toContain(`gd/${name}`);
    expect(completion).not.toContain('/everyday-');
  });

  test('prints a one-line error on an unsupported Node version', async () => {
    const oldNode = preload(`Object.defineProperty(process.versions, 'node', { value: '24.21.0' });`);
    await expect(run(process.execPath, [oldNode, holdfast, '--version'])).rejects.toThrow(
      /exited with 1:\nholdfast needs Node 26 or newer, this is 24.21.0.$/,
    );
  });
});
