/** Runs the recipes of docs/reference/hook-providers.md#hosted-metrics against stand-ins for the services. */
import { readFileSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { measuredRun } from '../../../activities/hooks/measure-run.ts';
import { makeMeasurement } from '../../../activities/hooks/measurement.ts';
import { SecretReader } from '../../../activities/hooks/secrets.ts';
import { rolloutArguments } from '../../../core/hooks/arguments.ts';
import { buildHookRun } from '../../../core/hooks/new-hook-run.ts';
import { argumentMap, validateHookRun } from '../../../core/hooks/validation.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import { type HookTemplate, hookTemplateDefinition } from '../../../crds/hook-template.ts';
import { aPod, iso, NOW } from '../../support/fixtures/pods.ts';
import { ProviderFixture } from '../../support/fixtures/provider.ts';
import { type GameRequest, SECRETS, STAND_INS } from '../../support/hosted-metrics.ts';
import { serveJson } from '../../support/json-server.ts';

const read = (path: string) => readFileSync(new URL(`../../../docs/${path}`, import.meta.url), 'utf8');
const listYaml = (text: string) => [...text.matchAll(/^```yaml\n(.*?)^```$/gms)].map(([, block = '']) => block);
const SECTION = read('reference/hook-providers.md')
  .split('\n## ')
  .find((section) => section.startsWith('Hosted metrics\n'))!;
const GUIDE_TEMPLATE = listYaml(read('guides/canary.md')).find((block) => block.includes('\n  name: error-rate\n'))!;

/** Changes only the scheme and the host of each URL that the hook calls. */
function readRecipe(heading: string, origin: string): HookTemplate {
  const [block = ''] = listYaml(SECTION.slice(SECTION.indexOf(`# ${heading}`)));
  const recipe = parse(block.replace(/((?:url|address|tokenUrl): )https?:\/\/[^/\s]+/g, `$1${origin}`));
  if (recipe.kind === 'HookTemplate') return recipe;
  const template = parse(GUIDE_TEMPLATE);
  Object.assign(template.spec.metrics[0].provider.prometheus, recipe);
  return template;
}

const request = (pod: string, secondsAgo: number, code: number, fields: Partial<GameRequest> = {}): GameRequest => ({
  namespace: 'default',
  revision: 'r2',
  pod,
  atMs: NOW - secondsAgo * 1000,
  code,
  ...fields,
});

/** Errors of the stable version, of another team, and of an earlier process in the canary's pod. */
const OTHERS = [
  request('lobby-stable', 10, 500, { revision: 'r1' }),
  request('lobby-a', 10, 500, { namespace: 'other' }),
  request('lobby-a', 400, 500),
];

async function measure(heading: keyof typeof STAND_INS, requests: GameRequest[], ageSeconds = 350, secrets = SECRETS) {
  const { origin } = await serveJson((received) => STAND_INS[heading](received, requests, NOW));
  const template = readRecipe(heading, origin);
  expect(hookTemplateDefinition.spec.parse(template.spec)).toEqual(template.spec);
  const owner = { kind: 'Deployment', metadata: { name: 'lobby', namespace: 'default', uid: 'w' } };
  const { hookRun } = buildHookRun({
    template,
    owner,
    step: { templateName: template.metadata.name },
    purpose: { type: 'canary', revision: 'lobby-r2', stepIndex: 0, attempt: 1 },
    defaults: rolloutArguments(owner.metadata, { stable: 'r1', canary: 'r2' }),
  }) as { hookRun: HookRun };
  expect(validateHookRun(hookRun.spec)).toEqual([]);
  const items = ['lobby-a', 'lobby-b'].map(
    (name) =>
      aPod('r2', name).with(({ metadata, status }) => {
        metadata.ownerReferences = [
          { apiVersion: 'v1', kind: 'ReplicaSet', name: 'lobby-r2', uid: 'r', controller: true },
        ];
        status!.containerStatuses![0]!.state = { running: { startedAt: iso(NOW - ageSeconds * 1000) } };
      }).pod,
  );
  const fixture = new ProviderFixture();
  onTestFinished(() => fixture.close());
  Object.assign(fixture.secrets, secrets);
  const { ports, signal } = fixture.context();
  const set = { metadata: { namespace: 'default', uid: 'r' }, spec: { selector: {}, template: { spec: {} } } };
  const get = (async (type, ref, options) =>
    type.kind === 'ReplicaSet' ? set : ports.client.get(type, ref, options)) as typeof ports.client.get;
  const client = { ...ports.client, get, list: (async () => ({ items })) as unknown as typeof ports.client.list };
  const input = { run: measuredRun(hookRun), args: argumentMap(hookRun.spec.args), number: 1, begunAt: undefined };
  const all = { ...ports, client, nowMs: () => NOW, secrets: new SecretReader(client, Date.now) };
  return await makeMeasurement(hookRun.spec.metrics[0]!, input, all, signal);
}

test('every recipe has a stand-in', () => {
  expect(listYaml(SECTION)).toHaveLength(Object.keys(STAND_INS).length);
});

describe.each(Object.keys(STAND_INS) as (keyof typeof STAND_INS)[])('%s', (service) => {
  const good = [request('lobby-a', 20, 200), request('lobby-b', 20, 200)];

  test('passes a good canary among the errors of others, and records its query without a credential', async () => {
    const measurement = await measure(service, [...OTHERS, ...good]);
    expect(measurement).toMatchObject({ phase: 'Successful', query: expect.stringMatching(/127\.0\.0\.1.*default/) });
    expect(JSON.stringify(measurement)).not.toMatch(/private|\*\*\*/);
  });

  test('does not look back beyond the start of the canary', async () => {
    expect((await measure(service, [request('lobby-a', 100, 500), ...good], 90)).phase).toBe('Successful');
  });

  test('fails a canary with errors in one pod', async () => {
    expect((await measure(service, [...good, request('lobby-b', 30, 503)])).phase).toBe('Failed');
  });

  test('is inconclusive without requests to the canary', async () => {
    expect((await measure(service, OTHERS)).phase).toBe('Inconclusive');
  });

  test('is an error with wrong credentials', async () => {
    const wrong = JSON.parse(JSON.stringify(SECRETS).replaceAll('private', 'wrong'));
    const message = expect.stringMatching(/HTTP status 40[13]/);
    expect(await measure(service, good, 350, wrong)).toMatchObject({ phase: 'Error', message });
  });
});
