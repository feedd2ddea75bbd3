import { expect, it } from 'vitest';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import { aWorkload } from '../../../test/support/fixtures/pods.ts';
import { aGameStatefulSet, PARALLEL, updating } from '../../../test/support/fixtures/stateful-sets.ts';
import { getSpecWarnings } from './spec-warnings.ts';

const DEPLOYMENT_FIELD = 'MaxUnavailableIgnored spec.updateStrategy.maxUnavailable';
const SET_FIELD = 'MaxUnavailableIgnored spec.updateStrategy.rollingUpdate.maxUnavailable';
const SURGE_ONLY = { maxUnavailable: 0, maxSurge: '1%' };
const STEPS = 'spec.updateStrategy.canary.steps';
const RISING = { updateStrategy: { canary: { steps: [{ partition: 1 }, { partition: 2 }] } } };
const BARE = { updateStrategy: { canary: { steps: [{ pause: null }, { partition: 0, pause: null }] } } };

const behind = (protocol: 'TCP' | 'UDP', readinessProbe?: object): GameWorkload =>
  aWorkload({
    serviceTemplate: { spec: { type: 'NodePort', ports: [{ name: 'game', port: 7777, protocol }] } },
    template: { spec: { containers: [{ name: 'game', readinessProbe }] } },
  });

const installedByHelm = (workload: GameWorkload): GameWorkload => ({
  ...workload,
  metadata: { ...workload.metadata, annotations: { 'meta.helm.sh/release-name': 'game' } },
});

it.each<[string, GameWorkload, string[]]>([
  ['defaults', aWorkload(), []],
  ['maxUnavailable 0 alone', aWorkload({ updateStrategy: { maxUnavailable: '0%' } }), [DEPLOYMENT_FIELD]],
  ['maxUnavailable 0 with a surge', aWorkload({ replicas: 0, updateStrategy: SURGE_ONLY }), []],
  ['maxUnavailable 0 under OnDelete', aWorkload({ updateStrategy: { type: 'OnDelete', maxUnavailable: 0 } }), []],
  ['Parallel without a surge', aGameStatefulSet({ ...PARALLEL, ...updating({ maxUnavailable: 0 }) }), [SET_FIELD]],
  ['Parallel with a surge', aGameStatefulSet({ ...PARALLEL, ...updating(SURGE_ONLY) }), []],
  ['OrderedReady, which ignores the surge', aGameStatefulSet(updating(SURGE_ONLY)), [SET_FIELD]],
  ['replicas at the limit', aWorkload({ replicas: 150_000 }), []],
  ['replicas above the limit', aGameStatefulSet({ replicas: 150_001 }), ['ReplicasLimited spec.replicas']],
  ['rising partitions', aWorkload(RISING), [`RisingPartition ${STEPS}[1].partition`]],
  ['rising partitions in a GameStatefulSet', aGameStatefulSet(RISING), [`RisingPartition ${STEPS}[1].partition`]],
  ['a probe behind a UDP Service', behind('UDP', {}), ['UnreadyDropsUdp the']],
  ['no probe behind a UDP Service', behind('UDP'), []],
  ['a probe behind a TCP Service', behind('TCP', {}), []],
  ['pauses without a value', aWorkload(BARE), []],
  ['a pause that Helm could remove', installedByHelm(aWorkload(BARE)), [`BarePause ${STEPS}[1].pause`]],
])('%s', (_title, workload, want) => {
  expect(getSpecWarnings(workload).map(({ reason, message }) => `${reason} ${message.split(' ')[0]}`)).toEqual(want);
});
