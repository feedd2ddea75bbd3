/** Runs HookTemplates written for the BCS operators to completion. Only their addresses are changed. */
import { readFileSync } from 'node:fs';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { parse } from 'yaml';
import { buildHookRun } from '../../core/hooks/new-hook-run.ts';
import { validateHookTemplate } from '../../core/hooks/validation.ts';
import type { HookTemplate } from '../../crds/hook-template.ts';
import { MeasurementFixture } from '../../test/support/fixtures/measurement.ts';
import { useTestClock } from '../../test/support/test-clock.ts';

useTestClock('ticking');

let fixture: MeasurementFixture;

beforeEach(async () => {
  fixture = await MeasurementFixture.open();
});
afterEach(() => fixture.close());

const INPUTS = new URL('../../test/integration/hooks/inputs/', import.meta.url);

/** Reads a template and points it at the test server. */
function readTemplate(file: string): HookTemplate {
  const { host, port } = new URL(fixture.url);
  const text = readFileSync(new URL(file, INPUTS), 'utf8');
  return parse(text.replace('127.0.0.1:9091', host).replace(':8080', `:${port}`)) as HookTemplate;
}

/** Runs the template as a pre-delete hook, advancing the clock over long waits. */
async function runToCompletion(template: HookTemplate): Promise<{ phase: string; waited: number[] }> {
  const owner = { kind: 'GameDeployment', metadata: { name: 'lobby', namespace: 'default', uid: 'w' } };
  const purpose = {
    type: 'gate',
    gate: 'predelete',
    podRevision: 'r',
    instanceId: 'i',
    podUid: 'p',
    attempt: 1,
  } as const;
  const builtIns = [
    { name: 'PodName', value: 'lobby-i' },
    { name: 'PodIP', value: '127.0.0.1' },
  ];
  const built = buildHookRun({ template, step: { templateName: template.metadata.name }, owner, purpose, builtIns });
  if (!('hookRun' in built)) throw new Error(built.message);
  fixture.given([]);
  fixture.api.change((run) => {
    run.spec = built.hookRun.spec;
  });
  const waited: number[] = [];
  let elapsedMs = 0;
  fixture.nowMs = () => Date.now() + elapsedMs;
  for (;;) {
    const end = await fixture.measure();
    if (end.state === 'ended') return { phase: end.outcome.phase, waited };
    elapsedMs += end.againInMs;
    waited.push(Math.round(end.againInMs / 1000));
  }
}

const ages = (...values: number[]) => values.map(String);

it.each<[string, string[], string, number[]]>([
  ['podip.yaml', ages(45), 'Successful', [60, 60]],
  ['podip.yaml', ages(12, 12, 45), 'Successful', [60, 60]],
  ['podip.yaml', ages(12), 'Failed', [60, 60]],
  ['web.yaml', ages(12), 'Successful', [60]],
  ['web.yaml', ages(12, 45), 'Failed', [60]],
  ['web.yaml', ages(45), 'Failed', []],
])('%s with responses %j is %s', async (file, responses, phase, waited) => {
  const template = readTemplate(file);
  expect(validateHookTemplate(template.spec)).toEqual([]);
  fixture.responses = responses;
  expect(await runToCompletion(template)).toEqual({ phase, waited });
});
