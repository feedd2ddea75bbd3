/**
 * Checks how kstatus, the library behind Helm's `--wait` and Flux, classifies workloads. Current ends their wait,
 * Failed ends it with an error, and InProgress keeps them waiting.
 */
import { describe, expect, it } from 'vitest';
import { assessWorkload, type StatusInput, type WorkloadAssessment } from '../../../core/workload/status/assessment.ts';
import { computeConditions } from '../../../core/workload/status/conditions.ts';
import { buildRevisionRejectedStatus, REVISION_REFUSED } from '../../../core/workload/status/stalled.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Condition } from '../../../crds/kubernetes.ts';
import { SCENARIOS } from '../../model/scenarios/all.ts';
import { InOrderRunner } from '../../model/scenarios/run-in-order.ts';
import { edited, releaseAt } from '../../support/fixtures/release-views.ts';
import { makeInput, makeView, NOW_MS, paused, ROLLOUT_DUE } from '../../support/fixtures/status.ts';
import { type KstatusResult, runKstatus } from './kstatus.ts';

const GENERATION = 7;
const KINDS = ['GameDeployment', 'GameStatefulSet'] as const;
const blocked = (reason: WorkloadAssessment['blockers'][number]['reason']) => ({
  blockers: [{ reason, message: `${reason}.` }],
});
const pausedByUser = { spec: { updateStrategy: { paused: true } } };

/** Title, status input, expected result, reason of the condition whose message kstatus returns, and overrides. */
type Row = [string, StatusInput, KstatusResult['status'], string, Partial<WorkloadAssessment>?];

const ROWS: Row[] = [
  ['ready', makeInput(), 'Current', 'AllPodsAvailable'],
  ['pods are being created', makeInput({ counts: { available: 3 } }), 'InProgress', 'PodsNotReady'],
  ['one excess pod', makeInput({ counts: { replicas: 6 } }), 'InProgress', 'PodsNotReady'],
  ['the rollout has not reported its state yet', makeInput(ROLLOUT_DUE), 'InProgress', 'RolloutInProgress'],
  ['rolling', makeInput(ROLLOUT_DUE, { view: makeView() }), 'InProgress', 'RolloutInProgress'],
  [
    'paused at a step',
    makeInput(ROLLOUT_DUE, { view: paused('PausedByCanaryPauseStep') }),
    'InProgress',
    'PausedByCanaryPauseStep',
  ],
  [
    'paused by the user',
    makeInput({ ...ROLLOUT_DUE, ...pausedByUser }, { view: makeView() }),
    'InProgress',
    'PausedByUser',
  ],
  [
    'waits for admission by its Release',
    makeInput(ROLLOUT_DUE, { view: paused('PausedByRelease') }),
    'InProgress',
    'PausedByRelease',
  ],
  [
    'waits for confirmation by its Release',
    makeInput(ROLLOUT_DUE, { view: makeView({ release: { name: 'shards', gate: 'Updated' } }) }),
    'InProgress',
    'PausedByRelease',
  ],
  ['paused by the user with nothing to update', makeInput(pausedByUser), 'Current', 'AllPodsAvailable'],
  [
    'held by the partition',
    makeInput({ ...ROLLOUT_DUE, resolved: { partition: 3 } }, { view: makeView({ stepCount: 0 }) }),
    'InProgress',
    'PartitionReached',
  ],
  [
    'OnDelete waits for a user',
    makeInput({ ...ROLLOUT_DUE, ...blocked('WaitsForDeletion') }),
    'InProgress',
    'WaitsForDeletion',
  ],
  ['a broken image', makeInput({ ...ROLLOUT_DUE, ...blocked('PodsNotReady') }), 'InProgress', 'PodsNotReady'],
  ['pod creation is rejected', makeInput(blocked('PodCreateFailed')), 'InProgress', 'PodCreateFailed'],
  ['suspended', makeInput({ annotations: { 'holdfast.dev/suspend': 'true' } }), 'InProgress', 'Suspended'],
  ['aborted', makeInput(ROLLOUT_DUE, { view: makeView({ phase: 'Aborted' }) }), 'Failed', 'RolloutAborted'],
  [
    'a step hook failed',
    makeInput(ROLLOUT_DUE, { view: paused('PausedByStepBasedHook') }),
    'Failed',
    'PausedByStepBasedHook',
  ],
  ['a lifecycle hook failed', makeInput({ ...ROLLOUT_DUE, ...blocked('GateFailed') }), 'Failed', 'GateFailed'],
  ['a HookTemplate is missing', makeInput(blocked('HookTemplateMissing')), 'Failed', 'HookTemplateMissing'],
  [
    'the progress deadline is exceeded',
    makeInput(ROLLOUT_DUE, {
      view: makeView({ blocked: { reason: 'ProgressDeadlineExceeded', message: 'No pod moved.', sinceMs: NOW_MS } }),
    }),
    'Failed',
    'ProgressDeadlineExceeded',
  ],
  [
    'the API server rejects the template',
    makeInput(ROLLOUT_DUE, { invalid: { revision: 'lobby-new', message: 'spec.template.spec: no.' } }),
    'Failed',
    'InvalidTemplate',
  ],
];

const buildObject = (kind: string, status: object | undefined, metadata: object = {}) => ({
  apiVersion: 'tkex.tencent.com/v1alpha1',
  kind,
  metadata: { name: 'lobby', namespace: 'games', generation: GENERATION, ...metadata },
  spec: {},
  ...(status === undefined ? {} : { status }),
});

const buildConditions = (
  { planInput, ...input }: StatusInput,
  kind: string,
  overrides: Partial<WorkloadAssessment> = {},
): Condition[] => {
  const workload = { ...planInput.workload, kind } as typeof planInput.workload;
  return computeConditions(
    { ...assessWorkload({ ...input, planInput: { ...planInput, workload } }), ...overrides },
    [],
    GENERATION,
    NOW_MS,
  );
};

async function getKstatus(object: object): Promise<KstatusResult | undefined> {
  return (await runKstatus([object]))[0];
}

describe.each(KINDS)('%s', (kind) => {
  it.each(ROWS)('%s', async (_name, input, status, reason, overrides) => {
    const conditions = buildConditions(input, kind, overrides);
    const source = conditions.find(
      (condition) => condition.reason === reason && ['Ready', 'Stalled'].includes(condition.type),
    );
    const { status: actual, message } = (await getKstatus(
      buildObject(kind, { observedGeneration: GENERATION, conditions }),
    )) as KstatusResult;
    expect([actual, message]).toEqual([status, status === 'Current' ? 'Resource is Ready' : source?.message]);
  });

  it('is InProgress after an unobserved edit, even if the rollout was aborted', async () => {
    const conditions = buildConditions(makeInput(ROLLOUT_DUE, { view: makeView({ phase: 'Aborted' }) }), kind);
    const unobserved = buildObject(kind, { observedGeneration: GENERATION - 1, conditions });
    expect(await getKstatus(unobserved)).toMatchObject({
      status: 'InProgress',
      message: expect.stringContaining('generation'),
    });
  });

  it('is Failed if the API server rejects the new revision', async () => {
    const observedGeneration = GENERATION - 1;
    const conditions = buildConditions(makeInput(), kind).map((condition) => ({ ...condition, observedGeneration }));
    const status = { observedGeneration, conditions };
    const finding = { reason: REVISION_REFUSED, message: 'exceeded quota.' } as const;
    const rejected = buildRevisionRejectedStatus(buildObject(kind, status) as GameWorkload, finding, NOW_MS);
    expect(await getKstatus(buildObject(kind, rejected))).toEqual({ status: 'Failed', message: 'exceeded quota.' });
  });

  it('is InProgress before it is first observed', async () => {
    expect(await getKstatus(buildObject(kind, { observedGeneration: -1 }))).toMatchObject({ status: 'InProgress' });
  });

  it('is Terminating during deletion, regardless of its conditions', async () => {
    const status = { observedGeneration: GENERATION, conditions: buildConditions(makeInput(), kind) };
    const terminating = buildObject(kind, status, { deletionTimestamp: '2026-11-30T06:00:00Z' });
    expect((await getKstatus(terminating))?.status).toBe('Terminating');
  });
});

describe('Release', () => {
  it.each([
    ['progressing', releaseAt('UpdatingMembers'), 'InProgress'],
    ['paused', releaseAt('WaitingForWindow'), 'InProgress'],
    ['blocked', releaseAt('VersionMismatch'), 'InProgress'],
    ['blocked for long', releaseAt('ClusterUnreachable', { isStalled: true }), 'Failed'],
    ['halted', releaseAt('HookFailed'), 'Failed'],
    ['aborted', releaseAt('ReleaseAborted'), 'Failed'],
    ['completed', releaseAt('ReleaseCompleted'), 'Current'],
    ['a new version after a completed one', edited(releaseAt('ReleaseCompleted'), '1.43'), 'InProgress'],
    ['a new version after an aborted one', edited(releaseAt('ReleaseAborted'), '1.43'), 'InProgress'],
    ['not yet observed', { ...releaseAt('Connecting'), status: { observedGeneration: -1 } }, 'InProgress'],
  ])('%s', async (_, release, status) => {
    expect(await getKstatus(release)).toMatchObject({ status });
  });
});

describe('at each checkpoint of the golden scenarios', () => {
  it.each(SCENARIOS)('$name: Current exactly when done, and Failed when a user must intervene', async (scenario) => {
    const { checkpoints } = new InOrderRunner(scenario).run();
    const actual = await runKstatus(checkpoints.map(({ workload }) => workload));
    const want = checkpoints.map(({ workload, isDone }) => {
      const isStalled = workload.status?.conditions?.some(({ type }) => type === 'Stalled');
      return isStalled ? 'Failed' : isDone ? 'Current' : 'InProgress';
    });
    const withLabels = (all: string[]) => checkpoints.map(({ text }, index) => `${text}: ${all[index]}`);
    expect(withLabels(actual.map(({ status }) => status))).toEqual(withLabels(want));
  });
});
