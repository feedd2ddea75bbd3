import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { writeEnvironmentFile } from './environment.ts';
import { readArguments } from './main.ts';
import { COMPONENT_NAMES, withDependencies } from './servers.ts';
import { getFakeNodeCount } from './stack.ts';

test('defaults to all components and three nodes', () => {
  expect(readArguments([])).toMatchObject({ components: COMPONENT_NAMES, buildOnly: false, help: false });
  expect(getFakeNodeCount(readArguments([]))).toBe(3);
});

test('real nodes replace the fake ones unless both are requested', () => {
  expect(readArguments(['--real-nodes=2', '--kubernetes=1.30'])).toMatchObject({ realNodes: 2, kubernetes: '1.30' });
  expect(getFakeNodeCount(readArguments(['--real-nodes=2']))).toBe(0);
  expect(getFakeNodeCount(readArguments(['--kvm-nodes=2']))).toBe(0);
  expect(getFakeNodeCount(readArguments(['--real-nodes=2', '--nodes=1']))).toBe(1);
});

test('parses every flag', () => {
  const args = [
    '--nodes',
    '5',
    '--components',
    'kwok,temporal',
    '--env-file',
    'e',
    '--dir=d',
    '--build-only',
    '--without-deployment-controller',
    '--postgres',
    '--strict',
    '--help',
  ];
  const components = ['kwok', 'temporal'];
  expect(readArguments(args)).toEqual({
    nodes: 5,
    components,
    envFile: 'e',
    dir: 'd',
    buildOnly: true,
    withoutDeploymentController: true,
    postgres: true,
    strict: true,
    help: true,
  });
});

test.each([
  [['--nodes', 'many'], '--nodes must be a whole number'],
  [['--nodes=-1'], '--nodes must be a whole number'],
  [['--components', 'kubelet'], 'unknown component "kubelet"; expected one of etcd'],
  [['--real-nodes=17'], '--real-nodes must be a whole number from 0 to 16'],
  [['--kvm-nodes=17'], '--kvm-nodes must be a whole number from 0 to 16'],
  [['--kubernetes=1.29'], '--kubernetes must be one of 1.30,'],
  [['--frobnicate'], 'Unknown option'],
  [['extra'], 'Unexpected argument'],
])('rejects %j', (args, wantMessage) => {
  expect(() => readArguments(args)).toThrow(wantMessage);
});

test.each([
  [['kwok'], ['etcd', 'kube-apiserver', 'kwok']],
  [['temporal'], ['temporal']],
  [
    ['kube-scheduler', 'etcd'],
    ['etcd', 'kube-apiserver', 'kube-scheduler'],
  ],
] as const)('%j needs %j', (wanted, want) => {
  expect(withDependencies(wanted)).toEqual(want);
});

test('a shell reads back from the environment file exactly what was written', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'holdfast-environment-'));
  try {
    const environment = { PLAIN: '127.0.0.1:80', ODD: `it's a $HOME "path"`, EMPTY: '' };
    const path = join(dir, 'env');
    writeEnvironmentFile(path, environment);
    const print = Object.keys(environment).map((name) => `printf '%s\\n' "$${name}"`);
    const { stdout } = await promisify(execFile)('/bin/sh', ['-c', `. ${path}; ${print.join('; ')}`]);
    expect(stdout.split('\n').slice(0, 3)).toEqual(Object.values(environment));
  } finally {
    rmSync(dir, { recursive: true });
  }
});
