/** Tests canary step HookRuns and the rollout summary against a real API server. */

import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { closeRollout } from '../../../activities/rollout/close.ts';
import { cancelStepHookRun, createStepHookRun } from '../../../activities/rollout/step-hooks.ts';
import type { StepHookRequest } from '../../../activities/rollout/types.ts';
import { hashSteps, stepsOf } from '../../../core/rollout/steps-hash.ts';
import { readSummaries } from '../../../core/rollout/summary.ts';
import { API_VERSION } from '../../../crds/api.ts';
import type { GameDeployment } from '../../../crds/game-deployment.ts';
import type { HookPhase } from '../../../crds/hook-phase.ts';
import type { HookStep } from '../../../crds/hook-step.ts';
import type { HookTemplateSpec } from '../../../crds/hook-template.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { controllerRevisions, gameDeployments, hookRuns, hookTemplates } from '../../../kubernetes/resource-types.ts';
import { NAMESPACE } from '../../support/test-cluster.ts';
import { type ActivityFixture, makeAttempt, startActivityFixture } from './fixture.ts';
import { createWorkload, ownerOf } from './workloads.ts';

const WEB = { name: 'web', provider: { web: { url: 'http://hook.invalid/', jsonPath: '{$.age}' } } };

let server: ActivityFixture;
let client: KubernetesClient;

beforeAll(async () => {
  server = await startActivityFixture();
  client = server.ports.client;
  await createTemplate('good', { args: [{ name: 'map' }], metrics: [WEB] });
});

afterAll(async () => {
  await server?.stop();
});

beforeEach(() => {
  server.events.length = 0;
});

async function createTemplate(name: string, spec: HookTemplateSpec): Promise<void> {
  const metadata = { namespace: NAMESPACE, name };
  await client.create(hookTemplates, { apiVersion: API_VERSION, kind: 'HookTemplate', metadata, spec });
}

/** Creates a workload whose second canary step is `hook`. */
async function createCanary(name: string, hook: HookStep): Promise<GameDeployment> {
  return await createWorkload(client, name, { updateStrategy: { canary: { steps: [{ partition: 1 }, { hook }] } } });
}

const goodStep: HookStep = { templateName: 'good', args: [{ name: 'map', value: 'sea' }] };

function requestFor({ metadata, spec }: GameDeployment, changes: Partial<StepHookRequest> = {}): StepHookRequest {
  return {
    key: { kind: 'GameDeployment', namespace: NAMESPACE, name: metadata.name },
    uid: metadata.uid ?? '',
    revision: `${metadata.name}-rev`,
    stableRevision: `${metadata.name}-stable`,
    memory: { sequences: [], position: '' },
    stepIndex: 1,
    stepsHash: hashSteps(stepsOf(spec)),
    number: 1,
    attempt: 1,
    ...changes,
  };
}

const create = (request: StepHookRequest, number = 1) => createStepHookRun(server.ports, request, makeAttempt(number));

async function setPhase(name: string, phase: HookPhase): Promise<void> {
  const run = await client.get(hookRuns, { namespace: NAMESPACE, name });
  await client.replaceStatus(hookRuns, { ...run, status: { phase, message: `It is ${phase}.` } });
}

describe('creating a HookRun', () => {
  test('sets arguments, labels and owner, and returns the same HookRun on a retry', async () => {
    const workload = await createCanary('lobby', goodStep);
    const request = requestFor(workload);
    const response = await create(request);
    expect(response).toEqual({ hookRun: 'canary-lobby-rev-1-good' });
    const run = await client.get(hookRuns, { namespace: NAMESPACE, name: 'canary-lobby-rev-1-good' });
    expect(run.metadata).toMatchObject({
      labels: { 'hookrun-type': 'canary-step', 'workload-revision': 'lobby-rev', 'canary-step-index': '1' },
      ownerReferences: [ownerOf(workload)],
    });
    expect(run.spec.args).toEqual([
      { name: 'map', value: 'sea' },
      { name: 'WorkloadName', value: 'lobby' },
      { name: 'WorkloadNamespace', value: NAMESPACE },
      { name: 'StableRevision', value: 'lobby-stable' },
      { name: 'CanaryRevision', value: 'lobby-rev' },
    ]);
    await setPhase(run.metadata.name, 'Failed');
    expect(await create(request)).toEqual({ ...response, phase: 'Failed', message: 'It is Failed.' });
  });

  test('adds a name suffix if a finished HookRun of an earlier rollout exists', async () => {
    const workload = await createCanary('later', goodStep);
    await create(requestFor(workload));
    await setPhase('canary-later-rev-1-good', 'Successful');
    expect(await create(requestFor(workload, { number: 2 }))).toEqual({ hookRun: 'canary-later-rev-1-good.1' });
    expect(await create(requestFor(workload, { number: 2 }))).toEqual({ hookRun: 'canary-later-rev-1-good.1' });
  });

  test('reuses an identical HookRun that is still running', async () => {
    const workload = await createCanary('running', goodStep);
    await create(requestFor(workload));
    expect(await create(requestFor(workload, { number: 2 }))).toEqual({ hookRun: 'canary-running-rev-1-good' });
  });

  test('ignores arguments that the template does not declare, with a warning', async () => {
    const args = [...(goodStep.args ?? []), { name: 'token', value: 'secret' }];
    await create(requestFor(await createCanary('dropped', { ...goodStep, args })));
    expect(server.events).toMatchObject([
      { type: 'Warning', note: 'HookTemplate good does not declare token: ignored.' },
    ]);
  });
});

describe('failing to create a HookRun', () => {
  const path = 'spec\\.updateStrategy\\.canary\\.steps\\[1\\]\\.hook';

  test.each<[string, HookTemplateSpec | null, string, RegExp]>([
    [
      'template-missing',
      null,
      'HookTemplateMissing',
      new RegExp(`^${path}\\.templateName names HookTemplate template-missing, which does not exist\\.$`),
    ],
    [
      'argument-open',
      { args: [{ name: 'open' }], metrics: [WEB] },
      'HookArgumentUnresolved',
      new RegExp(`^${path}\\.args: .*open.*\\.$`),
    ],
    [
      'expression-broken',
      { metrics: [{ ...WEB, successCondition: 'asInt(result' }] },
      'HookTemplateInvalid',
      new RegExp(`^${path}\\.templateName names HookTemplate expression-broken, .*successCondition.*\\.$`),
    ],
    [
      'command-missing',
      { metrics: [{ name: 'shell', provider: { exec: { container: 'game' } } }] },
      'HookTemplateInvalid',
      new RegExp(`^${path}\\.templateName names HookTemplate command-missing, .*provider\\.exec\\.command.*\\.$`),
    ],
  ])('%s: returns a message with the field path', async (name, template, reason, message) => {
    if (template !== null) await createTemplate(name, template);
    const response = await create(requestFor(await createCanary(name, { templateName: name })));
    expect(response).toEqual({ blocked: reason, message: expect.stringMatching(message) });
    const { items } = await client.list(hookRuns, {
      namespace: NAMESPACE,
      labelSelector: `workload-revision=${name}-rev`,
    });
    expect(items).toEqual([]);
  });

  test('retries while the rollout has outdated steps, then returns StepsChanged', async () => {
    const workload = await createCanary('edited', goodStep);
    const request = requestFor(workload, { stepsHash: 'before' });
    await expect(create(request)).rejects.toThrow('has not received the change yet');
    expect(await create(request, 4)).toMatchObject({ blocked: 'StepsChanged' });
  });

  test('returns WorkloadGone if the workload is missing or has a different uid', async () => {
    const workload = await createCanary('foreign', goodStep);
    expect(await create(requestFor(workload, { uid: 'other' }))).toMatchObject({ blocked: 'WorkloadGone' });
    await client.delete(gameDeployments, workload.metadata);
    expect(await create(requestFor(workload))).toMatchObject({ blocked: 'WorkloadGone' });
  });
});

describe('canceling a HookRun', () => {
  const cancel = (hookRun: string) => cancelStepHookRun(server.ports, { namespace: NAMESPACE, hookRun }, makeAttempt());

  test('terminates a running HookRun and ignores a finished or missing one', async () => {
    await create(requestFor(await createCanary('cancelled', goodStep)));
    const name = 'canary-cancelled-rev-1-good';
    await cancel(name);
    const run = await client.get(hookRuns, { namespace: NAMESPACE, name });
    expect(run.spec.terminate).toBe(true);
    await client.patch(hookRuns, run.metadata, mergePatch({}, { spec: { terminate: null } }));
    await setPhase(name, 'Successful');
    await cancel(name);
    expect((await client.get(hookRuns, { namespace: NAMESPACE, name })).spec.terminate).toBeUndefined();
    await cancel('nobody');
  });
});

describe('the rollout summary', () => {
  const result = (toRevision: string) => ({
    outcome: 'Completed' as const,
    number: 1,
    fromRevision: 'old',
    toRevision,
    startedAt: '2026-11-30T06:00:00Z',
    endedAt: '2026-11-30T07:00:00Z',
    steps: [{ step: 0, what: 'partition 1', startedAt: '2026-11-30T06:00:00Z', outcome: 'done' as const }],
  });

  test('is written only to a revision that the workload owns', async () => {
    const workload = await createWorkload(client, 'closed');
    const key = { kind: 'GameDeployment' as const, namespace: NAMESPACE, name: 'closed' };
    for (const [name, ownerReferences] of [
      ['closed-own', [ownerOf(workload)]],
      ['closed-foreign', []],
    ] as const) {
      const metadata = { namespace: NAMESPACE, name, ownerReferences: [...ownerReferences] };
      await client.create(controllerRevisions, {
        apiVersion: 'apps/v1',
        kind: 'ControllerRevision',
        metadata,
        revision: 1,
        data: {},
      });
    }
    for (const name of ['closed-own', 'closed-foreign', 'closed-gone']) {
      await closeRollout(server.ports, { key, uid: workload.metadata.uid ?? '', result: result(name) }, makeAttempt());
    }
    const annotationOf = async (name: string) =>
      (await client.get(controllerRevisions, { namespace: NAMESPACE, name })).metadata.annotations?.[
        'holdfast.dev/rollout'
      ];
    expect(JSON.parse((await annotationOf('closed-own')) ?? '')).toEqual(result('closed-own'));
    expect(await annotationOf('closed-foreign')).toBeUndefined();

    // The second `b` is from a repeated workflow task, which has another time.
    for (const [index, runId] of ['a', 'b', 'b', 'c'].entries()) {
      const ended = { ...result('closed-own'), endedAt: new Date(index).toISOString() };
      const request = { key, uid: workload.metadata.uid ?? '', result: ended, runId };
      await closeRollout(server.ports, request, makeAttempt());
    }
    const summaries = readSummaries(
      await client.get(controllerRevisions, { namespace: NAMESPACE, name: 'closed-own' }),
    );
    expect(summaries.map(({ runId }) => runId)).toEqual(['c', 'b', 'a']);
  });
});
