/** Scales both kinds through their scale subresource with the real HorizontalPodAutoscaler controller. */
import { expect } from 'vitest';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Condition } from '../../../crds/kubernetes.ts';
import type { GameNamespace } from '../game-deployment/game-namespace.ts';
import type { KindAdapter, KindScenario, ScenarioContext } from './kinds.ts';

const REQUEST_MILLICORES = 100;
const TARGET_PERCENT = 50;
const container = { resources: { requests: { cpu: `${REQUEST_MILLICORES}m` } } };
/** The load in millicores at which the HPA settles on this many pods. */
const loadFor = (pods: number) => pods * REQUEST_MILLICORES * (TARGET_PERCENT / 100);

/** Scales between two and ten pods, without a stabilization window in either direction. */
function autoscaler(name: string, { kind }: KindAdapter): object {
  const immediate = { stabilizationWindowSeconds: 0, policies: [{ type: 'Pods', value: 10, periodSeconds: 15 }] };
  const target = { type: 'Utilization', averageUtilization: TARGET_PERCENT };
  return {
    apiVersion: 'autoscaling/v2',
    kind: 'HorizontalPodAutoscaler',
    metadata: { name },
    spec: {
      scaleTargetRef: { apiVersion: 'tkex.tencent.com/v1alpha1', kind, name },
      ...{ minReplicas: 2, maxReplicas: 10 },
      metrics: [{ type: 'Resource', resource: { name: 'cpu', target } }],
      behavior: { scaleUp: immediate, scaleDown: immediate },
    },
  };
}

/** Pauses a canary with two of four pods updated, then adds an HPA that scales it to six. */
async function autoscalePausedCanary(
  { fixture, metrics }: ScenarioContext,
  kind: KindAdapter,
  partitions: (number | string)[],
) {
  const ns = await kind.createNamespace(fixture, `hpa-${String(partitions[0]).replace('%', '-percent')}`);
  const steps = partitions.flatMap((partition) => [{ partition }, { pause: {} }]);
  metrics.setLoad(ns.name, loadFor(6));
  await ns.apply(kind.manifest('lobby', { replicas: 4, container, steps }));
  await ns.untilPods({ 'game:1': 4 });
  await ns.untilReady('lobby');
  await ns.setImage('lobby', 'game:2');
  await ns.untilReason('lobby', 'Paused', 'PausedByCanaryPauseStep');
  await ns.untilPods({ 'game:1': 2, 'game:2': 2 });
  await ns.apply(autoscaler('lobby', kind));
  return ns;
}

/** Resumes the canary and waits for the next pause, with these pod counts per image. */
async function resumeToNextPause(ns: GameNamespace<GameWorkload>, images: Record<string, number>) {
  await ns.signal(ns.rolloutId('lobby'), 'resume');
  await ns.untilPods(images);
  await ns.until('it is paused at step 3', 'lobby', ({ status }) => status?.currentStepIndex === 3);
}

export const autoscaling: Record<string, KindScenario> = {
  'an HPA scales out and in with the load, using status.labelSelector': async ({ fixture, metrics }, kind) => {
    const ns = await kind.createNamespace(fixture, 'hpa');
    metrics.setLoad(ns.name, loadFor(6));
    await ns.apply(kind.manifest('lobby', { replicas: 2, container }), autoscaler('lobby', kind));
    await ns.untilPods({ 'game:1': 6 });
    metrics.setLoad(ns.name, loadFor(2));
    await ns.untilPods({ 'game:1': 2 });
    const { status } = await ns.untilReady('lobby');
    expect(status).toMatchObject({ replicas: 2, labelSelector: 'app=lobby' });
    // The HPA recomputes its conditions on each sync. A pod without metrics can make them False until the next sync.
    await ns.eventually('the HPA is AbleToScale and ScalingActive', async () => {
      const { status: hpaStatus } = JSON.parse(await ns.kubectl('get', 'hpa', 'lobby', '-o', 'json'));
      const isTrue = (type: string) =>
        hpaStatus.conditions.some((each: Condition) => each.type === type && each.status === 'True');
      return isTrue('AbleToScale') && isTrue('ScalingActive');
    });
  },

  'kubectl autoscale creates a working HPA': async ({ fixture, metrics }, kind) => {
    const ns = await kind.createNamespace(fixture, 'kubectl-autoscale');
    metrics.setLoad(ns.name, loadFor(4));
    await ns.apply(kind.manifest('lobby', { replicas: 1, container }));
    await ns.untilReady('lobby');
    await ns.kubectl('autoscale', `${kind.resource}/lobby`, '--min=2', '--max=9', `--cpu=${TARGET_PERCENT}%`);
    await ns.untilPods({ 'game:1': 4 });
    const { spec } = JSON.parse(await ns.kubectl('get', 'hpa', 'lobby', '-o', 'json'));
    expect(spec).toMatchObject({ minReplicas: 2, maxReplicas: 9, scaleTargetRef: { kind: kind.kind, name: 'lobby' } });
  },

  'HPA scale-out while paused at an integer partition creates stable pods': async (context, kind) => {
    const ns = await autoscalePausedCanary(context, kind, [2, 1]);
    await ns.untilPods({ 'game:1': 4, 'game:2': 2 });
    await ns.untilReason('lobby', 'Paused', 'PausedByCanaryPauseStep');
    await resumeToNextPause(ns, { 'game:1': 1, 'game:2': 5 });
  },

  'HPA scale-out while paused at a percentage partition keeps the ratio of revisions': async (context, kind) => {
    const ns = await autoscalePausedCanary(context, kind, ['50%', '25%']);
    await ns.untilPods({ 'game:1': 3, 'game:2': 3 });
    await ns.untilReason('lobby', 'Paused', 'PausedByCanaryPauseStep');
    await resumeToNextPause(ns, { 'game:1': 1, 'game:2': 5 });
  },
};
