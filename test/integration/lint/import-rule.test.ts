/**
 * Runs the layering rules of .oxlintrc.json against allowed and forbidden sample files. The rules match import paths as
 * text, so each new layer must be added to them.
 *
 * oxlint enforces them because it can allow only `import type`: workflows need the types of activities, but activity code
 * in the sandbox would break replay. Biome's `noRestrictedImports` cannot, and dependency-cruiser needs a compiler API
 * that TypeScript 7 lacks.
 */
import { execFile, execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join, relative } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { MODULES } from './stop-keys.ts';

const ROOT = join(import.meta.dirname, '..', '..', '..');

interface Case {
  name: string;
  file: string;
  code: string;
  /** A substring of the expected diagnostic. Absent if the code is allowed. */
  rejected?: string;
}

const value = (path: string) => `import { x } from '${path}';\nexport const y = x;\n`;
const type = (path: string) => `import type { X } from '${path}';\nexport type Y = X;\n`;
const MOVE_KEY = "export const key = 'holdfast.dev/move';\n";
const PACKAGE_FOR_CORE = 'core is pure';
const PACKAGE_FOR_WORKFLOWS = 'workflows must not import Node built-ins or packages';

const CASES: readonly Case[] = [
  {
    name: 'crds imports core',
    file: 'crds/a.ts',
    code: value('../core/pods.ts'),
    rejected: 'must not import other layers',
  },
  { name: 'crds use zod', file: 'crds/b.ts', code: value('zod') },
  {
    name: 'core imports values from crds',
    file: 'core/a.ts',
    code: value('../crds/pod.ts'),
    rejected: 'only types from crds',
  },
  { name: 'core imports types from crds', file: 'core/b.ts', code: type('../crds/pod.ts') },
  { name: 'core imports the API group constants', file: 'core/c.ts', code: value('../crds/api.ts') },
  { name: 'core imports a Node built-in', file: 'core/d.ts', code: value('node:fs'), rejected: PACKAGE_FOR_CORE },
  { name: 'core imports an unlisted package', file: 'core/e.ts', code: value('zod'), rejected: PACKAGE_FOR_CORE },
  {
    name: 'core imports the Kubernetes client',
    file: 'core/f.ts',
    code: type('../kubernetes/client.ts'),
    rejected: 'other than crds',
  },
  {
    name: 'core imports workers from a subfolder',
    file: 'core/g/h/a.ts',
    code: value('../../../workers/a.ts'),
    rejected: 'other than crds',
  },
  { name: 'core imports an allow-listed library', file: 'core/k.ts', code: value('re2js') },
  {
    name: 'core imports a similarly named library',
    file: 'core/l.ts',
    code: value('re2js-extra'),
    rejected: PACKAGE_FOR_CORE,
  },
  { name: 'core imports a scoped package', file: 'core/m.ts', code: value('@scope/re2js'), rejected: PACKAGE_FOR_CORE },
  { name: 'core imports a sibling file', file: 'core/n.ts', code: value('./b.ts') },
  { name: 'core imports crds types from a subfolder', file: 'core/g/h/b.ts', code: type('../../../crds/pod.ts') },
  { name: 'a folder of core imports a shared file', file: 'core/pods/a.ts', code: value('../errors.ts') },
  { name: 'a folder of core imports an earlier one', file: 'core/workload/a.ts', code: value('../pods/a.ts') },
  { name: 'a subfolder is named like a later folder', file: 'core/pods/x/a.ts', code: value('../release/a.ts') },
  ...Object.entries({
    'a value': value('../../workload/a.ts'),
    'a type': type('../../workload/a.ts'),
    'an inline type': "export type Y = import('../../workload/a.ts').X;\n",
    'a re-export': "export { x } from '../../workload/a.ts';\n",
  }).map(([what, code], index) => ({
    name: `a folder of core takes ${what} from a later one`,
    file: `core/pods/in-place/${index}.ts`,
    code,
    rejected: 'core/pods must not import core/workload',
  })),
  {
    name: 'a shared file of core imports a folder',
    file: 'core/o.ts',
    code: value('./pods/a.ts'),
    rejected: 'must not import core/pods',
  },
  { name: 'a new folder of core has no place', file: 'core/new/a.ts', code: value('../errors.ts'), rejected: 'ORDER' },
  {
    name: 'core calls Date.now',
    file: 'core/i.ts',
    code: 'export const t = Date.now();\n',
    rejected: 'must not read the clock',
  },
  {
    name: 'core calls Temporal.Now',
    file: 'core/now.ts',
    code: 'export const t = Temporal.Now.instant();\n',
    rejected: 'must not read the clock',
  },
  {
    name: 'core calls Math.random',
    file: 'core/j.ts',
    code: 'export const t = Math.random();\n',
    rejected: 'must be deterministic',
  },
  {
    name: 'workflows import activity code',
    file: 'workflows/a.ts',
    code: value('../activities/a.ts'),
    rejected: 'only types',
  },
  { name: 'workflows import activity types', file: 'workflows/b.ts', code: type('../activities/types.ts') },
  { name: 'workflows use core', file: 'workflows/c.ts', code: value('../core/rollout/advance.ts') },
  { name: 'workflows use Temporal', file: 'workflows/d.ts', code: value('@temporalio/workflow') },
  { name: 'workflows import zod', file: 'workflows/e.ts', code: value('zod'), rejected: PACKAGE_FOR_WORKFLOWS },
  {
    name: 'workflows import a Node built-in',
    file: 'workflows/f.ts',
    code: value('node:os'),
    rejected: PACKAGE_FOR_WORKFLOWS,
  },
  {
    name: 'workflows import the Temporal client',
    file: 'workflows/g.ts',
    code: value('@temporalio/client'),
    rejected: PACKAGE_FOR_WORKFLOWS,
  },
  {
    name: 'workflows import the Kubernetes client',
    file: 'workflows/h.ts',
    code: type('../kubernetes/client.ts'),
    rejected: 'import only core',
  },
  { name: 'activities use the client', file: 'activities/a.ts', code: value('../kubernetes/client.ts') },
  {
    name: 'activities import workers',
    file: 'activities/b.ts',
    code: type('../workers/a.ts'),
    rejected: 'Inject other dependencies',
  },
  {
    name: 'activities import workflow code',
    file: 'activities/c.ts',
    code: value('../workflows/a.ts'),
    rejected: 'only core, crds and kubernetes',
  },
  {
    name: 'activities import workflow types',
    file: 'activities/e/a.ts',
    code: type('../../workflows/messages.ts'),
    rejected: 'only core, crds and kubernetes',
  },
  {
    name: 'kubernetes imports core',
    file: 'kubernetes/a.ts',
    code: value('../core/pods.ts'),
    rejected: 'other than crds',
  },
  {
    name: 'workers import test code',
    file: 'workers/a.ts',
    code: value('../test/support/a.ts'),
    rejected: 'CLI or test code',
  },
  ...[
    'activities',
    'workers',
    'apps/cli',
    'apps/vm-agent',
    'deploy/manifests',
    'deploy',
    'tools/devstack',
    'tools/bench',
    'tools/rehearsal',
    'test',
  ].map((layer) => ({
    name: `client imports ${layer}`,
    file: `apps/client/rollout/${basename(layer)}.ts`,
    code: type(`${relative('apps/client/rollout', layer)}/a.ts`),
    rejected: 'client may import only',
  })),
  { name: 'client imports commander', file: 'apps/client/a.ts', code: type('commander'), rejected: 'command lines' },
  { name: 'client prints', file: 'apps/client/b.ts', code: "process.stdout.write('');\n", rejected: 'process' },
  { name: 'client uses the Kubernetes client', file: 'apps/client/c.ts', code: value('../../kubernetes/client.ts') },
  { name: 'client uses workflow ids', file: 'apps/client/d.ts', code: value('../../workflows/ids.ts') },
  { name: 'client uses the Temporal client', file: 'apps/client/e.ts', code: value('@temporalio/client') },
  {
    name: 'workers import client',
    file: 'workers/c.ts',
    code: value('../apps/client/a.ts'),
    rejected: 'CLI or test code',
  },
  { name: 'cli imports client', file: 'apps/cli/d.ts', code: value('../client/rollout/commands.ts') },
  {
    name: 'cli imports devstack',
    file: 'apps/cli/a.ts',
    code: value('../../tools/devstack/stack.ts'),
    rejected: 'test code',
  },
  {
    name: 'cli imports deploy',
    file: 'apps/cli/b.ts',
    code: value('../../deploy/generate.ts'),
    rejected: 'build or test',
  },
  { name: 'cli imports manifests', file: 'apps/cli/c.ts', code: value('../../deploy/manifests/rbac.ts') },
  {
    name: 'manifests import cli',
    file: 'deploy/manifests/a.ts',
    code: type('../../apps/cli/install.ts'),
    rejected: 'only crds',
  },
  {
    name: 'manifests import a generator',
    file: 'deploy/manifests/b.ts',
    code: value('../generate.ts'),
    rejected: 'only crds',
  },
  { name: 'devstack imports manifests', file: 'tools/devstack/b.ts', code: value('../../deploy/manifests/rbac.ts') },
  {
    name: 'deploy imports devstack',
    file: 'deploy/a.ts',
    code: value('../tools/devstack/run.ts'),
    rejected: 'the devstack',
  },
  {
    name: 'deploy imports the dashboard',
    file: 'deploy/b.ts',
    code: value('../apps/dashboard/server/a.ts'),
    rejected: 'an app',
  },
  {
    name: 'devstack imports deploy',
    file: 'tools/devstack/a.ts',
    code: value('../../deploy/a.ts'),
    rejected: 'import deploy',
  },
  ...[
    'crds',
    'core',
    'workflows',
    'activities',
    'kubernetes',
    'workers',
    'apps/client',
    'deploy/manifests',
    'apps/vm-agent',
  ].map((layer) => ({
    name: `${layer} imports the dashboard`,
    file: `${layer}/dashboard.ts`,
    code: type(relative(layer, 'apps/dashboard/protocol/a.ts')),
    rejected: basename(layer),
  })),
  { name: 'restic imports a package', file: 'apps/restic/a.ts', code: value('zod'), rejected: 'no packages' },
  {
    name: 'restic imports the VM agent',
    file: 'apps/restic/b.ts',
    code: value('../vm-agent/a.ts'),
    rejected: 'other than core',
  },
  {
    name: 'agent-common imports restic',
    file: 'apps/agent-common/a.ts',
    code: value('../restic/a.ts'),
    rejected: 'other than core',
  },
  { name: 'the VM agent imports restic', file: 'apps/vm-agent/a.ts', code: value('../restic/a.ts') },
  { name: 'the sidecar imports the protocol', file: 'apps/agones-sdk/a.ts', code: value('../agones-protocol/a.ts') },
  {
    name: 'the sidecar imports the allocator',
    file: 'apps/agones-sdk/b.ts',
    code: value('../allocator/a.ts'),
    rejected: 'only core',
  },
  {
    name: 'the protocol imports the allocator',
    file: 'apps/agones-protocol/a.ts',
    code: value('../allocator/a.ts'),
    rejected: 'only core',
  },
  {
    name: 'core imports the protocol',
    file: 'core/p.ts',
    code: value('../apps/agones-protocol/a.ts'),
    rejected: 'other than crds',
  },
  { name: 'cli imports the dashboard', file: 'apps/cli/e.ts', code: value('../dashboard/server/a.ts') },
  ...['preact', 'preact/hooks', '@xterm/xterm', '@xterm/xterm/css/xterm.css', '../protocol/a.ts', './a.tsx'].map(
    (path, index) => ({
      name: `web imports ${path}`,
      file: `apps/dashboard/web/allowed-${index}.tsx`,
      code: value(path),
    }),
  ),
  { name: 'web imports zod', file: 'apps/dashboard/web/a.tsx', code: value('zod'), rejected: 'only preact' },
  {
    name: 'web imports a Node built-in',
    file: 'apps/dashboard/web/b.ts',
    code: value('node:fs'),
    rejected: 'only preact',
  },
  {
    name: 'web reads process.env',
    file: 'apps/dashboard/web/c.ts',
    code: 'export const p = process.env.P;\n',
    rejected: 'process',
  },
  ...['../../../core/a.ts', '../../client/a.ts', '../server/a.ts', '../pages/a.ts'].map((path, index) => ({
    name: `web imports ${path}`,
    file: `apps/dashboard/web/forbidden-${index}.tsx`,
    code: type(path),
    rejected: 'only its own files',
  })),
  { name: 'protocol imports types from client', file: 'apps/dashboard/protocol/a.ts', code: type('../../client/a.ts') },
  {
    name: 'protocol imports values from core',
    file: 'apps/dashboard/protocol/b.ts',
    code: value('../../../core/a.ts'),
    rejected: 'types from other layers',
  },
  {
    name: "protocol imports the overview's lists",
    file: 'apps/dashboard/protocol/e.ts',
    code: value('../../client/overview/types.ts'),
  },
  {
    name: 'protocol imports other values of the overview',
    file: 'apps/dashboard/protocol/f.ts',
    code: value('../../client/overview/rows.ts'),
    rejected: 'types from other layers',
  },
  {
    name: 'protocol imports a package',
    file: 'apps/dashboard/protocol/c.ts',
    code: value('zod'),
    rejected: 'no packages',
  },
  {
    name: 'protocol imports pages',
    file: 'apps/dashboard/protocol/d.ts',
    code: type('../pages/a.ts'),
    rejected: 'above it',
  },
  { name: 'pages import client', file: 'apps/dashboard/pages/a.ts', code: value('../../client/a.ts') },
  { name: 'pages import workflow ids', file: 'apps/dashboard/pages/b.ts', code: value('../../../workflows/ids.ts') },
  {
    name: 'pages import workflow types',
    file: 'apps/dashboard/pages/c.ts',
    code: type('../../../workflows/rollout/a.ts'),
  },
  {
    name: 'pages import workflow code',
    file: 'apps/dashboard/pages/d.ts',
    code: value('../../../workflows/rollout/a.ts'),
    rejected: 'only ids and types',
  },
  {
    name: 'the server imports cli',
    file: 'apps/dashboard/server/a.ts',
    code: type('../../cli/a.ts'),
    rejected: 'only protocol',
  },
  {
    name: 'the server imports web',
    file: 'apps/dashboard/server/b.ts',
    code: value('../web/a.ts'),
    rejected: 'only protocol',
  },
  {
    name: 'activities read process.env',
    file: 'activities/d.ts',
    code: 'export const p = process.env.P;\n',
    rejected: 'env',
  },
  ...Object.entries({
    'a literal': MOVE_KEY,
    'a part of a message': 'export const text = `Remove holdfast.dev/move.`;\n',
    'an import': "import { MOVE_ANNOTATION as key } from '../core/a.ts';\nexport const y = key;\n",
    'a member': "import * as keys from '../core/a.ts';\nexport const y = keys.MOVE_ANNOTATION;\n",
    'a re-export': "export { MOVE_ANNOTATION as key } from '../core/a.ts';\n",
  }).map(([what, code], index) => ({
    name: `workers name a stop's key as ${what}`,
    file: `workers/key-${index}.ts`,
    code,
    rejected: 'holdfast.dev/move belongs to core/pods/marks.ts',
  })),
  { name: "a module names another's key", file: 'core/players/drain.ts', code: MOVE_KEY, rejected: 'belongs to' },
  ...['core/pods/marks.ts', 'core/well-known-keys.ts', 'workers/key.test.ts', 'tools/key.ts'].map((file) => ({
    name: `${file} names a stop's key`,
    file,
    code: MOVE_KEY,
  })),
  { name: "a key begins like a stop's", file: 'workers/key.ts', code: MOVE_KEY.replace('move', 'players-query') },
  { name: 'workers read process.env', file: 'workers/b.ts', code: 'export const p = process.env.P;\n' },
  {
    name: 'a unit test imports packages and test support',
    file: 'core/a.test.ts',
    code: `${value('vitest')}import '../test/support/eventually.ts';\n`,
  },
];

interface Report {
  diagnostics: readonly { filename: string; message: string; help?: string }[];
}

let folder: string;
let report: Report;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'holdfast-import-rule-'));
  const plugins = ['core-order', 'stop-keys'].map((name) => `test/integration/lint/${name}.ts`);
  for (const file of ['package.json', '.oxlintrc.json', ...plugins]) cpSync(join(ROOT, file), join(folder, file));
  for (const { file, code } of CASES) {
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    writeFileSync(join(folder, file), code);
  }
  report = JSON.parse(await lint(folder)) as Report;
});

afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** Ignores the exit code, because oxlint exits with 1 on the expected findings. */
function lint(cwd: string): Promise<string> {
  return new Promise((resolve) => {
    execFile(join(ROOT, 'node_modules', '.bin', 'oxlint'), ['--format=json'], { cwd }, (_, stdout) => resolve(stdout));
  });
}

const diagnosticsFor = (file: string): string[] =>
  report.diagnostics.filter(({ filename }) => filename === file).map(({ message, help }) => `${message} ${help ?? ''}`);

describe('forbidden', () => {
  test.each(CASES.filter(({ rejected }) => rejected !== undefined))('$name', ({ file, rejected }) => {
    expect(diagnosticsFor(file)).toEqual([expect.stringContaining(rejected ?? '')]);
  });
});

describe('allowed', () => {
  test.each(CASES.filter(({ rejected }) => rejected === undefined))('$name', ({ file }) => {
    expect(diagnosticsFor(file)).toEqual([]);
  });
});

test("the rule for a stop's keys knows their constants by their current names", () => {
  const definitions = execFileSync('git', ['grep', '-hE', 'const [A-Z_]+ = ', '--', 'core', 'crds'], {
    cwd: ROOT,
  }).toString();
  for (const [constant, key] of MODULES.flatMap(({ keys }) => Object.entries(keys)))
    expect(new RegExp(`const ${constant} = .*'${key}'`).test(definitions), constant).toBe(true);
});
