/** GameDeployment pod creation: `createBatch` and pod indexes. */
import { expect } from 'vitest';
import { INDEX_ID_ANNOTATION, INDEX_ON_ANNOTATION, INDEX_RANGE_ANNOTATION } from '../../../core/well-known-keys.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { WorkloadScenarios } from './fixture.ts';
import { uidsOf } from './game-namespace.ts';
import { gameDeployment } from './manifests.ts';

const formatRange = (podStartIndex: number, podEndIndex: number) => JSON.stringify({ podStartIndex, podEndIndex });

const getIndex = ({ metadata }: Pod) => metadata.annotations?.[INDEX_ID_ANNOTATION];
const getEnv = ({ spec }: Pod) => spec.containers.map(({ env }) => env);
const indexesOf = (pods: Pod[]) => pods.map(getIndex).sort();

export const creation: WorkloadScenarios = {
  'createBatch stops at an unready first batch and continues once the template is fixed': async (fixture) => {
    const ns = await fixture.namespace('batch');
    const scaleStrategy = { createBatch: 2 };
    await ns.apply(gameDeployment('lobby', { replicas: 5, scaleStrategy, image: 'game:404' }));
    await ns.until('its pods cannot start', 'lobby', ({ status }) =>
      /ImagePull/.test(status?.conditions?.find(({ type }) => type === 'Ready')?.message ?? ''),
    );
    expect(await ns.pods()).toHaveLength(2);
    await ns.setImage('lobby', 'game:1');
    await ns.untilPods({ 'game:1': 5 });
    const { status } = await ns.untilReady('lobby');
    expect(status?.createdInFull).toBe(true);
    await ns.kubectl('scale', 'gamedeployment/lobby', '--replicas=8');
    await ns.untilPods({ 'game:1': 8 });
  },

  'gives each pod the lowest free index, also during a rolling update': async (fixture) => {
    const ns = await fixture.namespace('indexes');
    const annotations = { [INDEX_ON_ANNOTATION]: 'true', [INDEX_RANGE_ANNOTATION]: formatRange(1, 4) };
    const updateStrategy = { type: 'RollingUpdate' as const, maxUnavailable: 2 };
    await ns.apply(gameDeployment('lobby', { replicas: 3, annotations, updateStrategy }));
    const before = await ns.untilPods({ 'game:1': 3 });
    expect(indexesOf(before)).toEqual(['1', '2', '3']);
    for (const pod of before) expect(getEnv(pod)).toEqual([[{ name: 'POD_INDEX', value: getIndex(pod) }]]);
    await ns.setImage('lobby', 'game:2');
    const after = await ns.untilPods({ 'game:2': 3 });
    expect(indexesOf(after)).toEqual(['1', '2', '3']);
    expect(uidsOf(after).filter((uid) => uidsOf(before).includes(uid))).toEqual([]);
    await ns.untilReady('lobby');
  },

  'reports an index range that is too small and scales out once it is widened': async (fixture) => {
    const ns = await fixture.namespace('few-indexes');
    const annotations = { [INDEX_ON_ANNOTATION]: 'true', [INDEX_RANGE_ANNOTATION]: formatRange(0, 2) };
    await ns.apply(gameDeployment('lobby', { replicas: 2, annotations }));
    await ns.untilPods({ 'game:1': 2 });
    await ns.untilReady('lobby');
    await ns.kubectl('scale', 'gamedeployment/lobby', '--replicas=3');
    const message = await ns.untilReason('lobby', 'Degraded', 'FailedScale');
    expect(message).toContain('has 2 indexes, which is less than replicas (3)');
    await ns.untilReason('lobby', 'Stalled', 'FailedScale');
    await ns.untilEvent('FailedScale');
    await ns.kubectl(
      ...['annotate', 'gamedeployment', 'lobby', '--overwrite', `${INDEX_RANGE_ANNOTATION}=${formatRange(0, 3)}`],
    );
    expect(indexesOf(await ns.untilPods({ 'game:1': 3 }))).toEqual(['0', '1', '2']);
    await ns.untilReady('lobby');
    await ns.untilReason('lobby', 'Degraded', 'AsExpected');
  },
};
