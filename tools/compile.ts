/**
 * Builds the code of the npm package, in `dist` or in the folder given as the argument. Node does not strip types below
 * `node_modules`, so the package ships JavaScript.
 */

import { execFileSync } from 'node:child_process';
import { chmodSync, copyFileSync, cpSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { DefaultLogger } from '@temporalio/worker';
import { build } from 'vite';
import { buildAssets, PREBUILT_ASSETS } from '../apps/dashboard/server/assets-folder.ts';
import { bundleWorkflows, PREBUILT_BUNDLE, WORKFLOWS_PATH } from '../workers/temporal/workflow-bundle.ts';

const ROOT = dirname(import.meta.dirname);
const DIST = resolve(ROOT, process.argv[2] ?? 'dist');
const LOADER_SCRIPT = 'activities/pods/hot-patch/loader.sh';
/** The released path of the allocator's protocol in the package. */
const PROTO = 'allocator/proto';

rmSync(DIST, { recursive: true, force: true });
execFileSync('tsc', ['-p', 'tsconfig.build.json', '--outDir', DIST], { cwd: ROOT, stdio: 'inherit' });
chmodSync(join(DIST, 'apps', 'cli', 'main.js'), 0o755);
// `npm ci` packs nothing, and would leave one more folder at the top of a checkout.
if (process.argv[2] === undefined && process.env.npm_command !== 'ci') {
  rmSync(join(ROOT, PROTO), { recursive: true, force: true });
  cpSync(join(ROOT, 'apps', PROTO), join(ROOT, PROTO), { recursive: true });
}
copyFileSync(join(ROOT, LOADER_SCRIPT), join(DIST, LOADER_SCRIPT));
execFileSync(process.execPath, ['apps/cli/completion/write-outline.ts', DIST], { cwd: ROOT, stdio: 'inherit' });
const { code } = await bundleWorkflows(WORKFLOWS_PATH, new DefaultLogger('WARN'));
writeFileSync(join(DIST, PREBUILT_BUNDLE), code);
await buildAssets(join(DIST, PREBUILT_ASSETS));
// Pod specs name these two files: see core/pods/agones-sdk.ts.
await build({
  root: join(ROOT, 'apps', 'agones-sdk'),
  configFile: false,
  envDir: false,
  publicDir: false,
  logLevel: 'error',
  ssr: { external: true },
  build: {
    ssr: true,
    target: 'esnext',
    outDir: join(DIST, 'agones-sdk'),
    rolldownOptions: { input: ['main.ts', 'wait-for-start.ts'].map((file) => join(ROOT, 'apps', 'agones-sdk', file)) },
  },
});
