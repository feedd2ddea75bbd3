/** Bundles the code of the npm package, in `dist` or in the folder given as the argument. */

import { chmodSync, cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { DefaultLogger } from '@temporalio/worker';
import { type BuildOptions, build } from 'rolldown';
import { buildAssets, PREBUILT_ASSETS } from '../apps/dashboard/server/assets-folder.ts';
import { bundleWorkflows, PREBUILT_BUNDLE, WORKFLOWS_PATH } from '../workers/temporal/workflow-bundle.ts';
import { COMMON, PROGRAM_FOLDER, programOptions, ROOT } from './bundle/options.ts';
import { addBundledLicenses } from './devstack/images/licenses.ts';
import { run } from './devstack/run.ts';

const DIST = resolve(ROOT, process.argv[2] ?? 'dist');
const LOADER_SCRIPT = 'activities/pods/hot-patch/loader.sh';
/** The released path of the allocator's protocol in the package. */
const PROTO = 'allocator/proto';

/** Like the other steps, returns the paths of what it has bundled. */
async function bundle(options: BuildOptions): Promise<string[]> {
  const { output } = await build(options);
  return output.flatMap((file) => (file.type === 'chunk' ? file.moduleIds : []));
}

async function buildWorkflows(): Promise<string[]> {
  const { code } = await bundleWorkflows(WORKFLOWS_PATH, new DefaultLogger('WARN'));
  writeFileSync(join(DIST, PREBUILT_BUNDLE), code);
  return code.match(/(?<=^\/\*\*\*\/ ")[^"]+/gm) ?? [];
}

async function buildDashboard(): Promise<string[]> {
  await buildAssets(join(DIST, PREBUILT_ASSETS));
  const listing = readFileSync(join(DIST, PREBUILT_ASSETS, 'licenses.md'), 'utf8');
  return [...listing.matchAll(/^## (\S+) - \d/gm)].map(([, name]) => `node_modules/${name}/package.json`);
}

rmSync(DIST, { recursive: true, force: true });
// `npm ci` packs nothing, and would leave one more folder at the top of a checkout.
if (process.argv[2] === undefined && process.env.npm_command !== 'ci') {
  rmSync(join(ROOT, PROTO), { recursive: true, force: true });
  cpSync(join(ROOT, 'apps', PROTO), join(ROOT, PROTO), { recursive: true });
}
cpSync(join(ROOT, LOADER_SCRIPT), join(DIST, LOADER_SCRIPT));
mkdirSync(join(DIST, PROGRAM_FOLDER), { recursive: true });
const bundled = await Promise.all([
  bundle(programOptions(DIST)),
  // Pod specs name these two files: see core/pods/agones-sdk.ts.
  bundle({
    ...COMMON,
    input: ['apps/agones-sdk/main.ts', 'apps/agones-sdk/wait-for-start.ts'],
    output: { ...COMMON.output, dir: join(DIST, 'agones-sdk') },
  }),
  buildWorkflows(),
  buildDashboard(),
  run(process.execPath, ['apps/cli/completion/write-outline.ts', DIST], { cwd: ROOT }).then(() => []),
]);
chmodSync(join(DIST, PROGRAM_FOLDER, 'main.js'), 0o755);
addBundledLicenses(bundled.flat(), DIST);
