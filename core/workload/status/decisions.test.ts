import { expect, it } from 'vitest';
import { makeInput, makeView, paused, ROLLOUT_DUE } from '../../../test/support/fixtures/status.ts';
import type { RolloutView } from '../../rollout/types.ts';
import type { Blocker } from '../plan/types.ts';
import { decisionsOf } from './decisions.ts';
import { computeStatus } from './status.ts';

interface State {
  view?: RolloutView;
  blockers?: Blocker[];
  replicas?: number;
  ready?: number;
}

function keyOf({ view = makeView(), blockers, replicas = 5, ready = replicas }: State): string {
  const counts = { replicas, ready, available: ready, updated: ready };
  return decisionsOf(computeStatus(makeInput({ ...ROLLOUT_DUE, blockers, counts, reached: false }, { view }))).key;
}

const on = (reason: Blocker['reason'], pod: string, rest?: Partial<Blocker>): State => ({
  blockers: [{ reason, pod, message: `Pod ${pod} is the cause.`, ...rest }],
});
const playersOn = (pod: string): State => on('GateWaiting', pod, { waitsForPlayers: true });
const large = (state: State): State => ({ ...state, replicas: 1_000 });

it.each<[string, State, State]>([
  ['a pause', {}, { view: paused('PausedByUser') }],
  ['an abort', {}, { view: makeView({ phase: 'Aborted' }) }],
  ['the next step', {}, { view: makeView({ stepIndex: 1 }) }],
  ['the next failed hook', large(on('GateFailed', 'a')), large(on('GateFailed', 'b'))],
  ['the next hook', on('GateWaiting', 'a'), on('GateWaiting', 'b')],
  ['the next occupied server', playersOn('a'), playersOn('b')],
  ['the first wait for players of a large workload', large({}), large(playersOn('a'))],
  ['the end of a prewarm', on('Prewarming', ''), {}],
])('%s is a decision', (_, before, after) => {
  expect(keyOf(after)).not.toBe(keyOf(before));
});

it('a warning about some pods is no decision', () => {
  const waiting = [{ reason: 'HostPortReplaced', conditions: ['Degraded'], summary: '' }];
  expect(decisionsOf({ waiting })).toEqual(decisionsOf({}));
});

it.each<[string, State, State]>([
  ['the loss of ready pods', {}, { ready: 1, ...on('PodsNotReady', 'a') }],
  ['the next pod that starts or ends', on('PodsNotReady', 'a'), on('PodTerminating', 'b')],
  ['a notice', {}, on('InPlaceNotPossible', 'a', { isNotice: true })],
  ['the name of the next refused pod', on('PodCreateFailed', 'a'), on('PodCreateFailed', 'b')],
  ['a hook of a large workload', large({}), large(on('GateWaiting', 'a'))],
  ['the next occupied server of a large workload', large(playersOn('a')), large(playersOn('b'))],
])('%s can wait for the counters', (_, before, after) => {
  expect(keyOf(after)).toBe(keyOf(before));
});
