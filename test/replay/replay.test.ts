/** Replays histories that releases recorded. An upgrade must not break a running workflow. */
import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { DefaultLogger, Runtime, Worker, type WorkflowBundleWithSourceMap } from '@temporalio/worker';
import { beforeAll, expect, test } from 'vitest';
import { bundleWorkflows } from '../../workers/temporal/workflow-bundle.ts';

const HISTORIES = new URL('./histories/', import.meta.url);
const files = readdirSync(HISTORIES, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.json'));

let workflowBundle: WorkflowBundleWithSourceMap;

beforeAll(async () => {
  const logger = new DefaultLogger('ERROR');
  Runtime.install({ logger });
  const workflowsPath = fileURLToPath(new URL('../../workflows/index.ts', import.meta.url));
  workflowBundle = await bundleWorkflows(workflowsPath, logger);
});

const read = (file: string) => readFileSync(new URL(file, HISTORIES), 'utf8');
const replay = (text: string) => Worker.runReplayHistory({ workflowBundle }, JSON.parse(text) as unknown);

test.each(files)('%s', async (file) => {
  await replay(read(file));
});

test.each(files)('%s contains no local paths', (file) => {
  expect(read(file)).not.toMatch(/\/(work|root|home|tmp)\//);
});

test('fails for a history that this code could not have produced', async () => {
  const foreign = read('f85da0c/rollout-canary.json').replaceAll('createStepHookRun', 'createAnotherHookRun');
  await expect(replay(foreign)).rejects.toThrow(/[Nn]ondeterminism/);
});
