/** A canary step runs its hook once, even if the create response is lost and the HookRun has a TTL. */
import { describe, expect, it } from 'vitest';
import { hashSteps, stepsOf } from '../../core/rollout/steps-hash.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { HookRun } from '../../crds/hook-run.ts';
import { ApiError } from '../../kubernetes/errors.ts';
import { hookRuns, hookTemplates } from '../../kubernetes/resource-types.ts';
import { expireRun } from '../hooks/expiry.ts';
import type { StepHookPorts } from './create-hook-run.ts';
import { createStepHookRun, readHookResult } from './step-hooks.ts';
import type { StepHookRequest } from './types.ts';

const FINISHED = Date.parse('2026-01-01T00:00:00Z');
const LOBBY = {
  kind: 'GameDeployment',
  metadata: { name: 'lobby', namespace: 'games', uid: 'w' },
  spec: { updateStrategy: { canary: { steps: [{ hook: { templateName: 'good' } }] } } },
  status: { updateRevision: 'lobby-2', currentStepIndex: 0 },
} as unknown as GameWorkload;
const METRIC = { name: 'm', provider: { web: { url: 'http://hook.invalid/', jsonPath: '{.value}' } } };
const TEMPLATE = { metadata: { name: 'good' }, spec: { metrics: [METRIC], ttlSecondsAfterFinished: 0 } };

/** Stores the created HookRun but drops the response. */
class LossyApi {
  run: HookRun | undefined;
  created = 0;
  readonly client = {
    get: async (type: unknown) => {
      const object = type === hookRuns ? this.run : type === hookTemplates ? TEMPLATE : LOBBY;
      if (object === undefined) throw new ApiError('not found', { reason: 'notFound', status: 404, sent: true });
      return structuredClone(object);
    },
    create: async (_type: unknown, run: HookRun) => {
      if (this.run) throw new ApiError('already exists', { reason: 'alreadyExists', status: 409, sent: true });
      this.created += 1;
      const status = { phase: 'Successful', finishedAt: '2026-01-01T00:00:00Z' } as const;
      this.run = { ...run, metadata: { ...run.metadata, uid: `u${this.created}` }, status };
      throw new ApiError('no response', { reason: 'timeout', sent: true });
    },
    delete: async () => {
      this.run = undefined;
    },
  };
}

const KEY: StepHookRequest['key'] = { kind: 'GameDeployment', namespace: 'games', name: 'lobby' };

function bindCreate(
  { client }: { client: object },
  { spec } = LOBBY,
  warn: (fields: object) => void = () => undefined,
) {
  const ports = { client, recorder: { record: () => undefined }, log: { warn } } as unknown as StepHookPorts;
  const steps = { stepIndex: 0, stepsHash: hashSteps(stepsOf(spec)) };
  const revisions = { revision: 'lobby-2', stableRevision: 'lobby-1' };
  const memory = { sequences: [], position: '' };
  const request = { key: KEY, uid: 'w', ...revisions, memory, ...steps, number: 1, attempt: 1 };
  const { signal } = new AbortController();
  return (number: number) => createStepHookRun(ports, request, { number, signal } as never);
}

/** A fake API that only serves this workload and HookTemplate. */
const apiWith = (lobby: object, template: object) => ({
  client: { get: async (type: unknown) => (type === hookTemplates ? template : lobby) },
});

describe('an internal error', () => {
  it('blocks the step without a retry if it occurs during template validation', async () => {
    const template = { ...TEMPLATE, spec: { metrics: [null] } };
    expect(await bindCreate(apiWith(LOBBY, template))(1)).toEqual({
      blocked: 'HookTemplateInvalid',
      message: expect.stringContaining('Validation failed: internal error: TypeError.'),
    });
  });

  it('blocks the step without a retry if it occurs while building the HookRun', async () => {
    const steps = [{ hook: { templateName: 'good', args: [null] } }];
    const lobby = { ...LOBBY, spec: { updateStrategy: { canary: { steps } } } } as unknown as GameWorkload;
    const logged: object[] = [];
    const create = bindCreate(apiWith(lobby, TEMPLATE), lobby, (fields) => void logged.push(fields));
    const path = 'spec.updateStrategy.canary.steps[0].hook';
    const message = expect.stringContaining(`${path}: its HookRun could not be created: internal error: TypeError`);
    expect(await create(1)).toEqual({ blocked: 'HookRunNotCreated', message });
    expect(logged).toMatchObject([{ fault: 'TypeError', name: 'lobby' }]);
  });

  it('is not reported for edited steps that the rollout has not received yet', async () => {
    const edited = { ...LOBBY, spec: { updateStrategy: { canary: { steps: [] } } } };
    await expect(bindCreate(apiWith(edited, TEMPLATE))(1)).rejects.toThrow('has not received the change yet');
  });
});

it('finds the finished HookRun again on a retry, even with a TTL of 0', async () => {
  const api = new LossyApi();
  const create = bindCreate(api);

  await expect(create(1)).rejects.toThrow('no response');
  const name = api.run?.metadata.name ?? '';
  for (const seconds of [0, 300, 3600]) {
    const expiry = { client: api.client as never, nowMs: () => FINISHED + seconds * 1000 };
    expect(await expireRun(expiry, { namespace: 'games', name, uid: 'u1' })).toMatchObject({ state: 'waiting' });
  }
  expect(await create(2)).toEqual({ hookRun: name, phase: 'Successful' });
  expect(api.created).toBe(1);
});

it.each([
  [{ phase: 'Successful', value: '0.02', finishedAt: '2026-01-01T00:00:00Z' }, 'measured `0.02`'],
  [
    { phase: 'Successful', value: 'a token', finishedAt: '2026-01-01T00:00:00Z' },
    'measured a value that is not recorded',
  ],
  [{ phase: 'Running' }, 'its last measurement did not finish'],
])('a hook that is still running reports its last measurement %j', async (measurement, words) => {
  const result = { name: 'm', phase: 'Running', count: 3, successful: 3, measurements: [measurement] };
  const run = {
    metadata: { name: 'background' },
    spec: { metrics: [{ ...METRIC, successCondition: 'result != 1' }] },
    status: { phase: 'Running', message: 'measuring', metricResults: [result] },
  };
  const ports = { client: { get: async () => run } } as unknown as StepHookPorts;
  expect(
    await readHookResult(ports, { namespace: 'games', hookRun: 'background' }, new AbortController().signal),
  ).toEqual({
    phase: 'Running',
    measured: [
      `metric \`m\` Running: ${words}, against successCondition \`result != 1\` (all 3 measurements succeeded)`,
    ],
  });
});
