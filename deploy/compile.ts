/**
 * Builds the code of the npm package, in `dist` or in the folder given as the argument. Node does not strip types below
 * `node_modules`, so the package ships JavaScript.
 */

import { execFileSync } from 'node:child_process';
import { chmodSync, copyFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { DefaultLogger } from '@temporalio/worker';
import { buildAssets, PREBUILT_ASSETS } from '../dashboard/server/assets-folder.ts';
import { bundleWorkflows, PREBUILT_BUNDLE } from '../workers/temporal/workflow-bundle.ts';

const ROOT = dirname(import.meta.dirname);
const DIST = resolve(ROOT, process.argv[2] ?? 'dist');
const LOADER_SCRIPT = 'activities/pods/hot-patch/loader.sh';

rmSync(DIST, { recursive: true, force: true });
execFileSync('tsc', ['-p', 'tsconfig.build.json', '--outDir', DIST], { cwd: ROOT, stdio: 'inherit' });
chmodSync(join(DIST, 'cli', 'main.js'), 0o755);
copyFileSync(join(ROOT, LOADER_SCRIPT), join(DIST, LOADER_SCRIPT));
execFileSync(process.execPath, ['cli/completion/write-outline.ts', DIST], { cwd: ROOT, stdio: 'inherit' });
const { code } = await bundleWorkflows(join(ROOT, 'workflows', 'index.ts'), new DefaultLogger('WARN'));
writeFileSync(join(DIST, PREBUILT_BUNDLE), code);
await buildAssets(join(DIST, PREBUILT_ASSETS));
