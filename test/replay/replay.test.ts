/** Replays the histories that releases since 0.9.0 recorded. An upgrade must not break a running workflow. */
import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import {
  DefaultLogger,
  type ReplayResult,
  Runtime,
  Worker,
  type WorkflowBundleWithSourceMap,
} from '@temporalio/worker';
import { beforeAll, expect, test } from 'vitest';
import { bundleWorkflows } from '../../workers/temporal/workflow-bundle.ts';
import { OLD_RUN_CAUSE } from '../../workflows/old-formats.ts';
import { NO_OP_SINKS } from '../support/workflow-sinks.ts';
import { REPLAYED_RELEASES } from './releases.ts';

const HISTORIES = new URL('./histories/', import.meta.url);
const files = readdirSync(HISTORIES, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.json'));

/** In the order of `files`. */
let results: ReplayResult[];
let workflowBundle: WorkflowBundleWithSourceMap;

beforeAll(async () => {
  const logger = new DefaultLogger('ERROR');
  Runtime.install({ logger });
  const workflowsPath = fileURLToPath(new URL('../../workflows/index.ts', import.meta.url));
  workflowBundle = await bundleWorkflows(workflowsPath, logger);
  // On a busy machine, a long replay would otherwise give up.
  results = await replay(files.map((file) => readWithTaskTimeout(file, '3600s')));
});

const read = (file: string) => readFileSync(new URL(file, HISTORIES), 'utf8');

const readWithTaskTimeout = (file: string, timeout: string) =>
  read(file).replace('"workflowTaskTimeout":"10s"', `"workflowTaskTimeout":"${timeout}"`);

/** Uses one worker, because starting one takes longer than a replay. */
async function replay(texts: string[]): Promise<ReplayResult[]> {
  const histories = texts.map((text) => ({ workflowId: 'replayed', history: JSON.parse(text) as unknown }));
  const replayed: ReplayResult[] = [];
  const options = { workflowBundle, sinks: NO_OP_SINKS, enableStackTraceQueries: false };
  for await (const result of Worker.runReplayHistories(options, histories)) replayed.push(result);
  return replayed;
}

function summarize(file: string): { type: string; isOpen: boolean } {
  const { events } = JSON.parse(read(file));
  const isOpen = !/WORKFLOW_EXECUTION_(COMPLETED|FAILED|CANCELED|TERMINATED|CONTINUED)/.test(events.at(-1).eventType);
  return { type: events[0].workflowExecutionStartedEventAttributes.workflowType.name, isOpen };
}

const decodePayloads = (text: string) =>
  text.replaceAll(/(?<="data":")[^"]+/g, (data) => Buffer.from(data, 'base64').toString());

test.each(files)('%s', (file) => {
  expect(results[files.indexOf(file)]).toMatchObject({ error: undefined });
});

test.each(files)('%s contains no local paths or default identities', (file) => {
  const text = decodePayloads(read(file));
  expect(text).not.toMatch(/\/(work|root|home|tmp)\//);
  // A default identity has a process ID or `user@host`.
  expect(text).not.toMatch(/"identity":"[^"]*[\d@]/);
});

test('each folder belongs to a release', () => {
  expect(readdirSync(HISTORIES).sort()).toEqual(REPLAYED_RELEASES.map(({ commit }) => commit).sort());
});

test.each(REPLAYED_RELEASES)('$version has histories of exactly its workflow types', ({ commit, workflowTypes }) => {
  const types = files.filter((file) => file.startsWith(commit)).map((file) => summarize(file).type);
  expect(new Set(types)).toEqual(new Set(workflowTypes));
});

test.each(REPLAYED_RELEASES)('$version has an open and a closed run of each type', ({ commit, workflowTypes }) => {
  const runs = files.filter((file) => file.startsWith(commit)).map(summarize);
  for (const type of workflowTypes) for (const isOpen of [true, false]) expect(runs).toContainEqual({ type, isOpen });
});

test('fails for a history that this code could not have produced', async () => {
  const foreign = read('7d9b1790/rollout-finished.json').replaceAll('createStepHookRun', 'createAnotherHookRun');
  const [result] = await replay([foreign]);
  expect(result?.error?.message).toMatch(/[Nn]ondeterminism/);
});

test('refuses a run whose memo lacks the format', async () => {
  const history = JSON.parse(read('7d9b1790/workload-settled.json'));
  delete history.events[0].workflowExecutionStartedEventAttributes.memo.fields.holdfastFormat;
  const [old] = await replay([JSON.stringify(history)]);
  expect(old?.error?.message).toContain(OLD_RUN_CAUSE);
});

test('gives up a replay that would outlast its task, except that of a rollout', async () => {
  const hurried = (file: string) => readWithTaskTimeout(file, '0.001s');
  const [workload] = await replay([hurried('7d9b1790/workload-continued.json')]);
  expect(workload?.error?.message).toContain('would outlast its workflow task');
  expect(await replay([hurried('7d9b1790/rollout-continued.json')])).toMatchObject([{ error: undefined }]);
});
