import { describe, expect, it } from 'vitest';
import type { ControllerRevision, PodTemplateSpec } from '../../../crds/kubernetes.ts';
import { createdRevisions } from '../../../test/support/fixtures/plans.ts';
import { aPod, aWorkload, planInput, pods, templateOf } from '../../../test/support/fixtures/pods.ts';
import { imageKeysOf } from '../../prewarm/node-images.ts';
import { advancePulls, NO_PROGRESS, type PullResult } from '../../prewarm/progress.ts';
import { formatRecord, RECORD_ANNOTATION } from '../../prewarm/record.ts';
import { REQUEST_ANNOTATION } from '../../prewarm/request.ts';
import {
  FAILURE_ANNOTATION,
  PARALLELISM_ANNOTATION,
  PREWARM_ANNOTATION,
  SWITCH_ANNOTATION,
  TIMEOUT_ANNOTATION,
} from '../../prewarm/settings.ts';
import type { PullProgress } from '../../prewarm/types.ts';
import { resolveWorkloadPrewarm } from '../../prewarm/workload-job.ts';
import { newControllerRevision } from '../../revisions/revisions.ts';
import { planGameDeployment } from './game-deployment/planner.ts';
import { assessPrewarm } from './prewarm-hold.ts';
import type { PlanInput } from './types.ts';

type Case = Parameters<typeof planInput>[0] & {
  annotations?: Record<string, string>;
  from?: PodTemplateSpec;
  to?: PodTemplateSpec;
  progress?: Partial<PullProgress>;
};

const OPT_IN = { [PREWARM_ANNOTATION]: '' };
const CONTINUE = { ...OPT_IN, [FAILURE_ANNOTATION]: 'continue' };
const failure = { node: 'node-1', message: 'not found' };
const FAILED = { failed: [failure] };

function inputOf({
  annotations = OPT_IN,
  from = templateOf('game:r1'),
  to = templateOf('game:r2'),
  progress,
  ...rest
}: Case): PlanInput {
  const stable = newControllerRevision(aWorkload({ template: from }), 1, 'r1');
  const target = newControllerRevision(aWorkload({ template: to }), 2, 'r2');
  if (progress)
    target.metadata.annotations = { [RECORD_ANNOTATION]: formatRecord(target, { ...NO_PROGRESS, ...progress }) };
  const input = planInput({
    pods: pods(2, 'r1'),
    controllerRevisions: [stable, target],
    ...rest,
    spec: { replicas: 2, template: to, ...rest.spec },
  });
  input.workload.metadata.annotations = annotations;
  return input;
}

const hotPatched = (image: string, path = '/rules'): PodTemplateSpec => ({
  ...templateOf(image),
  metadata: {
    annotations: { 'holdfast.dev/hot-patch': JSON.stringify({ container: 'game', paths: [path], signal: 'SIGHUP' }) },
  },
});

describe('assessPrewarm', () => {
  it.each<[string, Case, boolean, string?]>([
    ['no annotation', { annotations: {} }, false],
    ['no record yet', {}, true, 'Prewarming'],
    ['the same image under another name', { to: templateOf('docker.io/library/game:r1') }, false],
    ['no scheduled pod', { pods: [aPod('r1').node(undefined).build()] }, false],
    ['a dead node', { nodes: { 'node-1': { ready: false } } }, false],
    ['a deleted node', { nodes: {} }, false],
    ['all nodes pulled', { progress: { loaded: ['node-1'] } }, false],
    ['a pod on a new node', { progress: { loaded: ['node-2'] } }, true, 'Prewarming'],
    ['a failure', { progress: FAILED }, true, 'PrewarmFailed'],
    ['a failure with continue', { progress: FAILED, annotations: CONTINUE }, false, 'PrewarmFailed'],
    [
      'a missing path with continue',
      { progress: { failed: [{ ...failure, isFatal: true }] }, annotations: CONTINUE },
      true,
      'PrewarmFailed',
    ],
    [
      'an abort',
      { progress: FAILED, pods: pods(2, 'r2'), allowance: { revision: 'r1', partition: 0, paused: false } },
      false,
    ],
    ['a hot patch', { annotations: {}, from: hotPatched('game:1'), to: hotPatched('game:2') }, true, 'Prewarming'],
    [
      'new hot patch paths',
      { annotations: {}, from: hotPatched('game:1'), to: hotPatched('game:1', '/maps') },
      true,
      'Prewarming',
    ],
    ['an unchanged hot patch', { annotations: {}, from: hotPatched('game:1'), to: hotPatched('game:1') }, false],
  ])('%s', (_name, given, isHolding, reason) => {
    const hold = assessPrewarm(inputOf(given));
    expect([hold.isHolding, hold.blockers[0]?.reason]).toEqual([isHolding, reason]);
  });

  it.each([
    [FAILURE_ANNOTATION, 'ignore'],
    [PARALLELISM_ANNOTATION, '0'],
    [PARALLELISM_ANNOTATION, '101'],
    [TIMEOUT_ANNOTATION, '10m'],
    [SWITCH_ANNOTATION, 'off'],
  ])('names %s: %s', (key, value) => {
    const blockers = [{ message: expect.stringContaining(`["${key}"] is "${value}"`) }];
    expect(assessPrewarm(inputOf({ annotations: { ...OPT_IN, [key]: value } }))).toMatchObject({
      isHolding: true,
      blockers,
    });
  });
});

describe('the planner', () => {
  it.each(['RollingUpdate', 'InplaceUpdate', 'HotPatchUpdate'] as const)(
    'starts no %s or surge before the pull',
    (type) => {
      const spec = { updateStrategy: { type, maxSurge: 1, maxUnavailable: 1 } };
      expect(planGameDeployment(inputOf({ spec })).moves).toEqual([]);
      expect(planGameDeployment(inputOf({ spec, progress: { loaded: ['node-1'] } })).moves).not.toEqual([]);
    },
  );

  it.each([0, '50%'])('replaces even the last pod at the stable revision, at partition %s', (partition) => {
    const input = inputOf({ pods: [], progress: FAILED, allowance: { revision: 'r2', partition, paused: false } });
    expect(createdRevisions(planGameDeployment(input))).toEqual(['r1', 'r1']);
  });
});

describe('by default', () => {
  const nodeNames = (count: number): string[] => Array.from({ length: count }, (_, index) => `node-${index + 1}`);
  const listing = (...names: string[]) => ({
    ready: true,
    imageKeys: imageKeysOf({ status: { images: [{ names }] } }),
  });

  /** One pod on each node. */
  function spread(count: number, { spec, nodes, ...given }: Case = {}, revision = 'r1'): PlanInput {
    return inputOf({
      annotations: {},
      pods: nodeNames(count).map((node) => aPod(revision).node(node).build()),
      nodes: { ...Object.fromEntries(nodeNames(count).map((node) => [node, { ready: true }])), ...nodes },
      spec: { replicas: count, updateStrategy: { type: 'InplaceUpdate', maxUnavailable: 2 }, ...spec },
      ...given,
    });
  }

  function outcomeOf(input: PlanInput) {
    const { moves, pulls, blockers } = planGameDeployment(input);
    const moved = input.pods.filter(({ metadata }) => moves.some(({ pod }) => pod === metadata.name));
    const reasons = blockers.map(({ reason, isNotice }) => (isNotice ? `notice ${reason}` : reason));
    return { moved: moved.map(({ spec }) => spec.nodeName), pulling: pulls?.request.nodes.toSorted() ?? [], reasons };
  }

  const BOTH = nodeNames(2);
  const abort = { allowance: { revision: 'r1', partition: 0, paused: false } };

  it.each<[string, Case, object]>([
    ['no pod moves before its pull', {}, { moved: [], pulling: BOTH, reasons: ['Prewarming'] }],
    [
      'a pod goes ahead of the others',
      { progress: { loaded: ['node-2'] } },
      { moved: ['node-2'], pulling: ['node-1'], reasons: [] },
    ],
    [
      'a node that lists the image does not pull',
      { nodes: { 'node-1': listing('game:r2') } },
      { moved: ['node-1'], pulling: ['node-2'] },
    ],
    [
      'a pod that is recreated anywhere does not wait',
      { spec: { updateStrategy: { type: 'RollingUpdate', maxUnavailable: 2 } } },
      { moved: BOTH, pulling: [] },
    ],
    ['the annotation turns it off', { annotations: { [SWITCH_ANNOTATION]: 'false' } }, { moved: BOTH, pulling: [] }],
    [
      'a failure stops no pod',
      { progress: { ...FAILED, loaded: ['node-2'] } },
      { moved: [], reasons: ['PrewarmFailed'] },
    ],
    [
      'a refusal is a notice',
      { progress: { refused: { nodes: BOTH, message: 'denied' } } },
      { moved: BOTH, reasons: ['notice PrewarmFailed'] },
    ],
  ])('%s', (_name, given, expected) => expect(outcomeOf(spread(2, given))).toMatchObject(expected));

  it('starts no hook before the pull', () => {
    const spec = { preInplaceUpdateStrategy: { hook: { templateName: 'save' } } };
    expect(outcomeOf(spread(2, { spec }))).toEqual({ moved: [], pulling: BOTH, reasons: ['Prewarming'] });
  });

  it.each([
    [2, 0, 10],
    [8, 0, 16],
    [8, 37, 3],
  ])('with a budget of %i and a partition of %i, %i of 40 nodes pull', (maxUnavailable, partition, count) => {
    const spec = { updateStrategy: { type: 'InplaceUpdate' as const, maxUnavailable } };
    const allowance = { revision: 'r2', partition, paused: false };
    expect(outcomeOf(spread(40, { spec, allowance })).pulling).toHaveLength(count);
  });

  const world = { name: 'world', persistentVolumeClaim: { claimName: 'world' } };
  const withWorld = (image: string, fields: object = {}): PodTemplateSpec => ({
    spec: {
      containers: [{ name: 'game', image, volumeMounts: [{ name: 'world', mountPath: '/world' }] }],
      volumes: [world],
      ...fields,
    },
  });

  it.each([
    [{}, []],
    [{ nodeSelector: { pool: 'arm' } }, ['node-1']],
    [{ affinity: { nodeAffinity: {} } }, ['node-1']],
    [{ nodeName: 'node-2' }, ['node-1']],
    [{ runtimeClassName: 'kata' }, ['node-1']],
  ])('a world whose template gains %j leaves %j without a pull', (fields, moved) => {
    const [from, to] = [withWorld('game:r1'), withWorld('game:r2', fields)];
    const pod = aPod('r1').with(({ spec }) => Object.assign(spec, from.spec));
    const spec = { updateStrategy: { type: 'RollingUpdate' as const, maxUnavailable: 1, maxSurge: 0 } };
    const input = spread(1, { from, to, spec, pods: [pod.build()] });
    input.revisions = input.revisions.map((each) => ({ ...each, template: each.name === 'r1' ? from : to }));
    expect(outcomeOf(input).moved).toEqual(moved);
  });

  it('pulls behind ten blocked nodes', () => {
    const spec = { preInplaceUpdateStrategy: { hook: { templateName: 'missing' } } };
    const loaded = outcomeOf(spread(12, { spec })).pulling;
    const { pulling, reasons } = outcomeOf(spread(12, { spec, progress: { loaded } }));
    expect([loaded.length, reasons]).toEqual([10, ['HookTemplateMissing', 'Prewarming']]);
    expect(pulling).toEqual(
      nodeNames(12)
        .filter((node) => !loaded.includes(node))
        .toSorted(),
    );
  });

  it('pulls in place with the secrets and the policy of the running pod', () => {
    const pod = aPod('r1').with(({ spec }) => {
      spec.imagePullSecrets = [{ name: 'own' }, { name: 'injected' }];
      spec.containers[0]!.imagePullPolicy = 'Always';
    });
    const to = { spec: { ...templateOf('game:r2').spec, imagePullSecrets: [{ name: 'own' }] } };
    expect(assessPrewarm(spread(1, { to, pods: [pod.build()] })).pulls?.job).toMatchObject({
      images: [{ image: 'game:r2', imagePullPolicy: 'Always' }],
      podSpec: { imagePullSecrets: [{ name: 'own' }, { name: 'injected' }] },
    });
  });

  it('does not repeat a stored request', () => {
    const input = spread(2);
    const { request } = planGameDeployment(input).pulls!;
    input.controllerRevisions![1]!.metadata.annotations = { [REQUEST_ANNOTATION]: JSON.stringify(request) };
    expect(planGameDeployment(input).pulls).toBeUndefined();
  });

  it('an abort waits only where the stable image is evidently gone', () => {
    const input = spread(2, { ...abort, nodes: { 'node-1': listing('game:r2') } }, 'r2');
    expect(outcomeOf(input)).toMatchObject({ moved: ['node-2'], pulling: ['node-1'] });
  });

  it('a pod that is older than the stable revision waits unless its node has the image', () => {
    const input = spread(2, { stableRevision: 'r2', nodes: { 'node-1': listing('game:r2') } });
    expect(outcomeOf(input)).toMatchObject({ moved: ['node-1'], pulling: ['node-2'] });
  });

  /** One pass of the prewarm activity, `seconds` later. Returns the nodes that pull. */
  function pass(input: PlanInput, seconds: number, result: PullResult): string[] {
    input.nowMs += seconds * 1000;
    const nodeOf = (name: string) => input.nodes[name];
    const [stable, update] = input.controllerRevisions!;
    const request = planGameDeployment(input).pulls?.request;
    const annotate = ({ metadata }: ControllerRevision, key: string, value: string): void => {
      metadata.annotations = { ...metadata.annotations, [key]: value };
    };
    if (request) annotate(update!, REQUEST_ANNOTATION, JSON.stringify(request));
    const names = { target: input.allowance?.revision, stable: 'r1', update: 'r2' };
    const found = resolveWorkloadPrewarm({ ...input, controllerRevisions: [stable!, update!], ...names, nodeOf })!;
    const observation = { resultOf: () => result, isNodeReady: () => true, nowMs: input.nowMs };
    const next = advancePulls(found.job, found.pass.progress, observation);
    annotate(found.revision, RECORD_ANNOTATION, formatRecord(found.revision, found.pass.toRecord(next)));
    return next.active.map(({ node }) => node);
  }

  function failEveryAttempt(input: PlanInput, result: PullResult = { message: 'too many requests' }): void {
    for (let count = 0; count < 4; count += 1) pass(input, 1, result);
  }

  it('repeats a failed pull, and until it succeeds stops no server and lets the deadline run', () => {
    const input = spread(1);
    const blockers = [{ reason: 'PrewarmFailed', runsClock: true }];
    failEveryAttempt(input);
    expect(pass(input, 100, 'pulling')).toEqual([]);
    expect(pass(input, 20, 'pulling')).toEqual(['node-1']);
    expect(planGameDeployment(input)).toMatchObject({ moves: [], blockers });
    expect(assessPrewarm(input).status).toMatchObject({ phase: 'Failed', desired: 1 });
    failEveryAttempt(input, { refused: 'denied' });
    expect(planGameDeployment(input)).toMatchObject({ moves: [], blockers });
    pass(input, 120, 'pulling');
    pass(input, 1, 'pulled');
    expect(outcomeOf(input)).toMatchObject({ moved: ['node-1'], reasons: [] });
  });

  it('forgets the failure of a node without a pod when it is due, and the next node still has to pull', () => {
    const input = spread(1, { nodes: { 'node-2': { ready: true } } });
    failEveryAttempt(input);
    expect(createdRevisions(planGameDeployment({ ...input, pods: [] }))).toEqual(['r1']);
    input.pods = [aPod('r1').node('node-2').build()];
    const [dueMs] = assessPrewarm(input).deadlinesMs;
    expect(outcomeOf({ ...input, nowMs: dueMs! })).toEqual({ moved: [], pulling: ['node-2'], reasons: ['Prewarming'] });
  });

  it('in an abort, a failure holds only the pods of its node, and needs no command', () => {
    const input = spread(2, { ...abort, nodes: { 'node-1': listing('game:r2'), 'node-2': { ready: false } } }, 'r2');
    failEveryAttempt(input);
    input.nodes = { ...input.nodes, 'node-2': listing('game:r2') };
    expect(pass(input, 1, 'pulling')).toEqual(['node-2']);
    pass(input, 1, 'pulled');
    expect(outcomeOf(input)).toMatchObject({ moved: ['node-2'], reasons: ['notice PrewarmFailed'] });
    expect(assessPrewarm(input).blockers[0]?.message).not.toContain('retry');
    expect(pass(input, 120, 'pulling')).toEqual(['node-1']);
  });
});

it('pulls each new image once, with the credentials and tolerations of the template', () => {
  const podSpec = {
    serviceAccountName: 'game',
    hostNetwork: true,
    imagePullSecrets: [{ name: 'registry' }],
    tolerations: [{ operator: 'Exists' }],
  };
  const initContainers = [
    { name: 'setup', image: 'tools:2' },
    { name: 'agent', image: 'tools:2', restartPolicy: 'Always' },
  ];
  const input = inputOf({
    to: { spec: { ...templateOf('game:r1').spec, ...podSpec, initContainers, hostPID: true } },
  });
  const { job } = resolveWorkloadPrewarm({
    controllerRevisions: [],
    ...input,
    target: 'r2',
    stable: 'r1',
    update: 'r2',
    nodeOf: () => ({ ready: true }),
  })!;
  expect([job.images, job.nodes, job.podSpec]).toEqual([[{ image: 'tools:2' }], ['node-1'], podSpec]);
});
