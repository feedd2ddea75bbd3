/** The workflows as one JavaScript file. The npm package ships it prebuilt, and a checkout bundles it at the start. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  bundleWorkflowCode,
  type Logger,
  type WorkflowBundleOption,
  type WorkflowBundleWithSourceMap,
} from '@temporalio/worker';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const INTERCEPTORS = join(ROOT, 'workflows', 'interceptors.ts');
export const WORKFLOWS_PATH: string = join(ROOT, 'workflows', 'index.ts');

/** The file name of the prebuilt bundle, at the top of the compiled code. */
export const PREBUILT_BUNDLE = 'workflows.bundle.js';

/**
 * The devstack bundles once for all its controllers, and names the file in HOLDFAST_WORKFLOW_BUNDLE.
 * That path is relative, so that the checkout of another release does not find it.
 * @throws if bundling fails.
 */
export async function loadWorkflowBundle(env: NodeJS.ProcessEnv, logger: Logger): Promise<WorkflowBundleOption> {
  const codePath = [PREBUILT_BUNDLE, env.HOLDFAST_WORKFLOW_BUNDLE]
    .flatMap((file) => (file ? join(ROOT, file) : []))
    .find(existsSync);
  return codePath === undefined ? await bundleWorkflows(WORKFLOWS_PATH, logger) : { codePath };
}

/**
 * By default the SDK evaluates every module again for each run, which is expensive when hundreds of rollouts start
 * together. Preloaded modules are shared by all runs, so they must keep no state: the SDK freezes shared objects, but not
 * variables or the contents of a `Map`, and a regular expression with the `g` or `y` flag has state too. They also cannot
 * call `workflowInfo` or `makeContinueAsNewFunc` at import time. `workflows/modules.test.ts` checks for state.
 *
 * The source map omits the source text: stack traces do not need it, and the SDK keeps several copies of the map.
 */
export async function bundleWorkflows(workflowsPath: string, logger: Logger): Promise<WorkflowBundleWithSourceMap> {
  const bundle = await bundleWorkflowCode({
    workflowsPath,
    workflowInterceptorModules: [INTERCEPTORS],
    preloadModules: [workflowsPath, INTERCEPTORS],
    logger,
    webpackConfigHook: (config) => ({ ...config, devtool: 'inline-nosources-source-map' }),
  });
  return { ...bundle, code: escapeNonAscii(bundle.code) };
}

/** One character beyond Latin-1 makes V8 store the whole bundle in two bytes per character, in each thread. */
export const escapeNonAscii = (code: string): string =>
  code.replace(/[\u0080-\uffff]/g, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`);
