/** Scaling out and in with `kubectl scale`. */
import { expect } from 'vitest';
import type { Pod } from '../../../crds/kubernetes.ts';
import { CORDONED_NODES } from '../../support/shared-stack.ts';
import type { WorkloadScenarios } from './fixture.ts';
import { imageOf, uidsOf } from './game-namespace.ts';
import { canary, gameDeployment } from './manifests.ts';

const NODE_COST = 'io.tencent.bcs.dev/node-deletion-cost';
const POD_COST = 'controller.kubernetes.io/pod-deletion-cost';
const COST_SORT = 'io.tencent.bcs.dev/pod-deletion-cost-sort-method';

/** Spreads the workload's pods evenly over these nodes, cordoned or not. */
function spreadOver(nodes: string[], workload: object): object {
  const key = 'kubernetes.io/hostname';
  const labelSelector = { matchLabels: { app: 'lobby' } };
  const nodeSelectorTerms = [{ matchExpressions: [{ key, operator: 'In', values: nodes }] }];
  const { spec } = (workload as { spec: { template: { spec: object } } }).spec.template;
  Object.assign(spec, {
    affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } } },
    tolerations: [{ key: 'node.kubernetes.io/unschedulable', operator: 'Exists' }],
    topologySpreadConstraints: [{ maxSkew: 1, topologyKey: key, whenUnsatisfiable: 'DoNotSchedule', labelSelector }],
  });
  return workload;
}

const isOnNode =
  (node: string) =>
  ({ spec }: Pod): boolean =>
    spec.nodeName === node;

export const scaling: WorkloadScenarios = {
  'kubectl scale adds and removes pods without replacing the others': async (fixture) => {
    const ns = await fixture.namespace('scale');
    await ns.apply(gameDeployment('lobby', { replicas: 2 }));
    const two = uidsOf(await ns.untilPods({ 'game:1': 2 }));
    await ns.kubectl('scale', 'gamedeployment/lobby', '--replicas=5');
    const five = uidsOf(await ns.untilPods({ 'game:1': 5 }));
    expect(five).toEqual(expect.arrayContaining(two));
    await ns.kubectl('scale', 'gamedeployment/lobby', '--replicas=3');
    const three = uidsOf(await ns.untilPods({ 'game:1': 3 }));
    expect(five).toEqual(expect.arrayContaining(three));
    const { status } = await ns.untilReady('lobby');
    expect(status).toMatchObject({ replicas: 3, readyReplicas: 3, labelSelector: 'app=lobby' });
  },

  'scales in by node deletion cost, then by pod deletion cost in the configured order': async (fixture) => {
    const ns = await fixture.namespace('deletion-costs');
    const node = CORDONED_NODES.deletionCost;
    const lobby = gameDeployment('lobby', { replicas: 6, updateStrategy: { maxUnavailable: '100%' } });
    await ns.apply(spreadOver([node, 'node-1', 'node-2'], lobby));
    const pods = await ns.untilPods({ 'game:1': 6 });
    const [cheap, others] = [pods.filter(isOnNode(node)), pods.filter((pod) => !isOnNode(node)(pod))];
    expect(others).toHaveLength(4);
    await ns.kubectl('annotate', 'node', node, `${NODE_COST}=-5`);
    for (const [index, { metadata }] of others.entries())
      await ns.kubectl('annotate', 'pod', metadata.name, `${POD_COST}=${[3, 1, 2][index] ?? 0}`);
    const scaleTo = async (count: number) => {
      await ns.kubectl('scale', 'gamedeployment/lobby', `--replicas=${count}`);
      return uidsOf(await ns.untilPods({ 'game:1': count })).sort();
    };
    const [costliest, cheapest, middle, ...free] = others.map(({ metadata }) => metadata.uid ?? '');
    expect(await scaleTo(others.length)).toEqual(uidsOf(others).sort());
    await ns.kubectl('annotate', 'node', node, `${NODE_COST}-`);
    expect(await scaleTo(3)).toEqual([costliest, cheapest, middle].sort());
    expect([cheap.length + free.length, await scaleTo(2)]).toEqual([3, [costliest, middle].sort()]);
    await ns.kubectl('annotate', 'gamedeployment', 'lobby', `${COST_SORT}=descend`);
    expect(await scaleTo(1)).toEqual([middle]);
  },

  'during a pause, scale-out uses the stable revision and scale-in keeps a canary pod': async (fixture) => {
    const ns = await fixture.namespace('scale-paused');
    await ns.apply(gameDeployment('lobby', { replicas: 3, ...canary([{ partition: 2 }, { pause: {} }]) }));
    await ns.untilPods({ 'game:1': 3 });
    await ns.setImage('lobby', 'game:2');
    await ns.untilReason('lobby', 'Paused', 'PausedByCanaryPauseStep');
    await ns.kubectl('scale', 'gamedeployment/lobby', '--replicas=5');
    await ns.untilPods({ 'game:1': 4, 'game:2': 1 });
    await ns.kubectl('scale', 'gamedeployment/lobby', '--replicas=2');
    const pods = await ns.untilPods({ 'game:1': 1, 'game:2': 1 });
    expect(pods.map(imageOf)).toContain('game:2');
    await ns.signal(ns.rolloutId('lobby'), 'resume');
    await ns.untilPods({ 'game:2': 2 });
  },

  'keeps the steps of a template change at zero replicas for the next scale-out': async (fixture) => {
    const ns = await fixture.namespace('zero');
    const steps = canary([{ canaryReplicas: 1 }, { pause: {} }]);
    await ns.apply(gameDeployment('lobby', { replicas: 3, ...steps }));
    await ns.untilReady('lobby');
    await ns.kubectl('scale', 'gamedeployment/lobby', '--replicas=0');
    await ns.untilPods({});
    await ns.apply(gameDeployment('lobby', { replicas: 0, image: 'game:2', ...steps }));
    await ns.untilReason('lobby', 'Paused', 'ScaledToZero');
    await ns.untilReady('lobby');
    await ns.kubectl('scale', 'gamedeployment/lobby', '--replicas=3');
    await ns.untilReason('lobby', 'Paused', 'PausedByCanaryPauseStep');
    await ns.untilPods({ 'game:1': 2, 'game:2': 1 });
  },
};
