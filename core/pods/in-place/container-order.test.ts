import { describe, expect, it } from 'vitest';
import type { Pod, PodTemplateSpec } from '../../../crds/kubernetes.ts';
import { aReadyPod, filterMoves, plan } from '../../../test/support/fixtures/plans.ts';
import { aPod, iso, NOW } from '../../../test/support/fixtures/pods.ts';
import {
  aStatefulPod,
  formatOrdinalMoves,
  PARALLEL,
  statefulSetPlan,
} from '../../../test/support/fixtures/stateful-sets.ts';
import { GATE_CLOSED_REASON, IN_PLACE_STATE_ANNOTATION, READINESS_GATE } from '../../well-known-keys.ts';
import type { Revision } from '../new-pod.ts';
import { conditionOf } from '../predicates.ts';
import type { ImageChange, InPlacePolicy } from './next-step.ts';
import { buildImagePatch } from './patches.ts';
import { inPlaceStageOf, isPatchPending } from './state.ts';

const CONTAINERS = ['game', 'side', 'log'];

const template = (version: string, overrides: Partial<PodTemplateSpec> = {}): PodTemplateSpec => ({
  spec: { containers: CONTAINERS.map((name) => ({ name, image: `${name}:${version}` })) },
  ...overrides,
});
const revision = (version: number, overrides?: Partial<PodTemplateSpec>): Revision => ({
  name: `r${version}`,
  number: version,
  template: template(String(version), overrides),
});
const [r1, r2, r3] = [revision(1), revision(2), revision(3)];

const status = (name: string, version: number, ready = true) => ({
  ...{ name, ready, image: `${name}:${version}`, imageID: `sha256:${name}:${version}` },
  ...{ containerID: `containerd://${name}-${version}`, restartCount: version - 1, state: { running: {} } },
});

/** Builds a pod at revision r1. */
const buildThreeContainerPod = (): Pod =>
  aPod('r1')
    .with((pod) => {
      pod.spec.containers = structuredClone(r1.template.spec.containers);
      pod.status!.containerStatuses = CONTAINERS.map((name) => status(name, 1));
    })
    .build();

interface PodPatch {
  metadata: { labels: Record<string, string>; annotations: Record<string, string | null> };
  spec?: { containers: { name: string; image: string }[] };
}

/** Applies the image patch as the activity would, and returns the patched images. */
function applyImagePatch(pod: Pod, to: Revision, policy?: InPlacePolicy, from = r1): string[] {
  const change: ImageChange = { from: from.template, to, policy };
  const { metadata, spec } = buildImagePatch(pod, change, NOW) as PodPatch;
  Object.assign(pod.metadata.labels!, metadata.labels);
  Object.assign(pod.metadata.annotations!, metadata.annotations);
  const images = new Map(spec?.containers.map(({ name, image }) => [name, image]));
  for (const container of pod.spec.containers) container.image = images.get(container.name) ?? container.image;
  pod.metadata.generation! += images.size > 0 ? 1 : 0;
  const condition = { type: READINESS_GATE, status: 'False' as const, reason: GATE_CLOSED_REASON, message: to.name };
  pod.status!.conditions = [
    { ...condition, lastTransitionTime: iso(NOW) },
    { type: 'Ready', status: 'False', lastTransitionTime: iso(NOW) },
  ];
  return [...images.values()];
}

function setRunning(pod: Pod, name: string, version: number, ready = true): void {
  const others = pod.status!.containerStatuses!.filter((container) => container.name !== name);
  pod.status!.containerStatuses = [...others, status(name, version, ready)];
}

const inPlaceStateOf = ({ metadata }: Pod): { operation?: string } =>
  JSON.parse(metadata.annotations?.[IN_PLACE_STATE_ANNOTATION] ?? '{}');
/** Stages are cached per pod object, so each version must be a new object, as it is in a store. */
const clone = <T>(pods: T): T => structuredClone(pods);
const stage = (pod: Pod) => inPlaceStageOf(clone(pod), NOW).stage;
const spec = { replicas: 2, updateStrategy: { type: 'InplaceUpdate' as const, maxUnavailable: 1 } };
const planOf = (pod: Pod, { pods = [pod, aReadyPod('r2')], ...overrides }: Parameters<typeof plan>[0] = {}) =>
  plan({ spec, revisions: [r1, r2, r3], pods: clone(pods), ...overrides });

describe('inPlaceUpdateStrategy.policy', () => {
  it.each<[policy: InPlacePolicy | undefined, images: string[]]>([
    [undefined, ['game:2', 'side:2', 'log:2']],
    ['DisOrdered', ['game:2', 'side:2', 'log:2']],
    ['OrderedReady', ['game:2']],
    ['OrderedUpdated', ['game:2']],
  ])('%s: the first patch sets %s', (policy, images) => {
    const pod = buildThreeContainerPod();
    expect(applyImagePatch(pod, r2, policy)).toEqual(images);
    expect(stage(pod)).toBe('restarting');
  });

  it.each<[policy: InPlacePolicy, ready: boolean, want: string]>([
    ['OrderedReady', false, 'restarting'],
    ['OrderedReady', true, 'next'],
    ['OrderedUpdated', false, 'next'],
  ])('%s: with the first container updated and ready=%s, the stage is %s', (policy, ready, want) => {
    const pod = buildThreeContainerPod();
    applyImagePatch(pod, r2, policy);
    setRunning(pod, 'game', 2, ready);
    expect(stage(pod)).toBe(want);
    const moves = planOf(pod).moves.map(({ act, pod: name }) => [act, name]);
    expect(moves).toEqual(want === 'next' ? [['patch-images', pod.metadata.name]] : []);
  });

  it('updates containers in template order and opens the readiness gate after the last', () => {
    const pod = buildThreeContainerPod();
    applyImagePatch(pod, r2, 'OrderedReady');
    for (const [name, next] of [
      ['game', 'side:2'],
      ['side', 'log:2'],
    ] as const) {
      setRunning(pod, name, 2);
      // An update in progress keeps its policy even if the spec changes.
      expect(applyImagePatch(pod, r2, 'DisOrdered', r2)).toEqual([next]);
      expect(stage(pod)).toBe('restarting');
    }
    setRunning(pod, 'log', 2);
    expect(stage(pod)).toBe('restarted');
    expect(filterMoves(planOf(pod), 'open-gate')).toHaveLength(1);
  });

  it.each(['OrderedReady', 'OrderedUpdated'] as const)(
    '%s: a failed pull of the first image blocks the other containers and counts against maxUnavailable',
    (policy) => {
      const pod = buildThreeContainerPod();
      applyImagePatch(pod, r2, policy);
      const { containerStatuses = [] } = pod.status!;
      const [game] = containerStatuses.filter(({ name }) => name === 'game');
      Object.assign(game!, { ready: false, state: { waiting: { reason: 'ImagePullBackOff' } } });
      expect(stage(pod)).toBe('restarting');
      expect(planOf(pod, { pods: [pod, aReadyPod('r1')] }).moves).toEqual([]);
      setRunning(pod, 'game', 2);
      expect(stage(pod)).toBe('next');
      expect(applyImagePatch(pod, r2, policy, r2)).toEqual(['side:2']);
    },
  );

  it('keeps one operation ID for all containers of an update, and uses a new ID for the next update', () => {
    const pod = buildThreeContainerPod();
    const operation = () => inPlaceStateOf(pod).operation;
    applyImagePatch(pod, r2, 'OrderedReady');
    const first = operation();
    setRunning(pod, 'game', 2);
    applyImagePatch(pod, r2, 'OrderedReady', r2);
    expect([first, operation()]).toEqual(['r2/2', 'r2/2']);
    applyImagePatch(pod, r1, undefined, r2);
    const rollback = operation();
    applyImagePatch(pod, r2);
    expect([rollback, operation()]).toEqual(['r1/4', 'r2/5']);
  });

  it('finishes a partly updated pod while the rollout is paused', () => {
    const pod = buildThreeContainerPod();
    applyImagePatch(pod, r2, 'OrderedReady');
    setRunning(pod, 'game', 2);
    const allowance = { revision: 'r2', partition: 1, paused: true };
    expect(filterMoves(planOf(pod, { allowance }), 'patch-images')).toHaveLength(1);
  });

  it('includes the pending containers in the patch to a new target revision', () => {
    const pod = buildThreeContainerPod();
    applyImagePatch(pod, r2, 'OrderedReady');
    setRunning(pod, 'game', 2);
    const target: Revision = { ...r3, template: structuredClone(r2.template) };
    target.template.spec.containers[0]!.image = 'game:3';
    expect(applyImagePatch(pod, target, undefined, r2)).toEqual(['game:3', 'side:2', 'log:2']);
  });

  it('rolls back only the containers that were already patched', () => {
    const pod = buildThreeContainerPod();
    applyImagePatch(pod, r2, 'OrderedReady');
    expect(applyImagePatch(pod, r1, undefined, r2)).toEqual(['game:1']);
    expect(isPatchPending(pod, NOW)).toBe(true);
  });

  it('waits for a pending restart even if a later patch does not change that container', () => {
    const pod = buildThreeContainerPod();
    applyImagePatch(pod, r2);
    const target: Revision = { ...r3, template: structuredClone(r2.template) };
    target.template.spec.containers[0]!.image = 'game:3';
    applyImagePatch(pod, target, undefined, r2);
    setRunning(pod, 'game', 3);
    expect(stage(pod)).toBe('restarting');
    setRunning(pod, 'side', 2);
    setRunning(pod, 'log', 2);
    pod.status!.observedGeneration = pod.metadata.generation;
    expect(stage(pod)).toBe('restarted');
  });

  it('delays a metadata-only patch until the previous restart is confirmed, and its gate is open', () => {
    const pod = buildThreeContainerPod();
    applyImagePatch(pod, r2, 'OrderedReady');
    const relabeled = { ...r3, template: { ...r2.template, metadata: { labels: { tier: 'gold' } } } };
    const plannedActions = (given: Pod) =>
      plan({
        ...{ spec, revisions: [r1, r2, relabeled], updateRevision: 'r3', pods: [clone(given), aReadyPod('r3')] },
        allowance: { revision: 'r3', partition: 0, paused: false },
      }).moves.map(({ act }) => act);
    expect(plannedActions(pod)).toEqual([]);
    setRunning(pod, 'game', 2);
    expect(plannedActions(pod)).toEqual(['patch-images']);
    for (const name of CONTAINERS) setRunning(pod, name, 2);
    delete pod.metadata.annotations![IN_PLACE_STATE_ANNOTATION];
    expect(plannedActions(pod)).toEqual(['open-gate']);
    conditionOf(pod, READINESS_GATE)!.status = 'True';
    expect(plannedActions(pod)).toEqual(['patch-metadata']);
  });

  it('without a readiness gate, counts each container patch as a disruption', () => {
    const pod = buildThreeContainerPod();
    applyImagePatch(pod, r2, 'OrderedReady');
    setRunning(pod, 'game', 2);
    Object.assign(pod, { spec: { ...pod.spec, readinessGates: [] } });
    pod.status!.conditions = [{ type: 'Ready', status: 'True', lastTransitionTime: iso(NOW - 5_000) }];
    const old = buildThreeContainerPod();
    expect(planOf(pod, { pods: [pod, old] }).moves).toMatchObject([
      { act: 'patch-images', pod: pod.metadata.name, revision: 'r2', spends: true },
    ]);
    expect(
      planOf(pod, { pods: [pod, aReadyPod('r2'), aPod('r2').notReady().build()], spec: { ...spec, replicas: 3 } })
        .moves,
    ).toEqual([]);
  });

  it('without a readiness gate and with maxUnavailable 0, keeps the surge pod until all containers are updated', () => {
    const pod = buildThreeContainerPod();
    applyImagePatch(pod, r2, 'OrderedReady');
    setRunning(pod, 'game', 2);
    Object.assign(pod, { spec: { ...pod.spec, readinessGates: [] } });
    pod.status!.conditions = [{ type: 'Ready', status: 'True', lastTransitionTime: iso(NOW - 5_000) }];
    const updateStrategy = { ...spec.updateStrategy, maxUnavailable: 0, maxSurge: 1 };
    const planDeployment = (pods: Pod[]) => planOf(pod, { pods, spec: { replicas: 2, updateStrategy } });
    expect(planDeployment([pod, aReadyPod('r2')]).moves).toMatchObject([{ act: 'create', revision: 'r2' }]);
    expect(planDeployment([pod, aReadyPod('r2'), aReadyPod('r2')]).moves).toMatchObject([
      { act: 'patch-images', pod: pod.metadata.name },
    ]);
    const statefulSetSpec = {
      ...PARALLEL,
      replicas: 2,
      updateStrategy: { type: 'InplaceUpdate', rollingUpdate: updateStrategy },
    };
    pod.metadata.name = 'lobby-1';
    const planStatefulSet = (pods: Pod[]) =>
      formatOrdinalMoves(
        statefulSetPlan({ spec: statefulSetSpec as never, revisions: [r1, r2, r3], pods: clone(pods) }),
      );
    expect(planStatefulSet([aStatefulPod(0, 'r2').build(), pod])).toBe('+2@r2');
    expect(planStatefulSet([aStatefulPod(0, 'r2').build(), pod, aStatefulPod(2, 'r2').build()])).toBe('patch-images 1');
  });
});
