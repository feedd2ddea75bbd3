/** Bundles the workflows once for all controllers that start from the sources. webpack would cost each seconds and 400 MB. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { run } from './run.ts';

const ROOT = join(import.meta.dirname, '..', '..');

/** Child processes inherit the bundle, which lasts until this process exits. */
export async function shareWorkflowBundle(signal?: AbortSignal): Promise<void> {
  if (process.env.HOLDFAST_WORKFLOW_BUNDLE !== undefined) return;
  const file = join('out', `workflows-${process.pid}.js`);
  mkdirSync(join(ROOT, 'out'), { recursive: true });
  process.once('exit', () => rmSync(join(ROOT, file), { force: true }));
  await run(process.execPath, ['--', import.meta.filename, join(ROOT, file)], { signal });
  process.env.HOLDFAST_WORKFLOW_BUNDLE = file;
}

if (import.meta.main) {
  const { DefaultLogger } = await import('@temporalio/worker');
  const { bundleWorkflows, WORKFLOWS_PATH } = await import('../../workers/temporal/workflow-bundle.ts');
  const { code } = await bundleWorkflows(WORKFLOWS_PATH, new DefaultLogger('ERROR'));
  writeFileSync(process.argv[2] ?? '', code);
}
