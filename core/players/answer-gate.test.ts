import { expect, it } from 'vitest';
import type { GameDeploymentSpec } from '../../crds/game-deployment.ts';
import type { Condition, Container, Pod } from '../../crds/kubernetes.ts';
import { aGamePod, PLAYERS } from '../../test/support/fixtures/game-pods.ts';
import { aWorkload, iso, NOW } from '../../test/support/fixtures/pods.ts';
import { readServer } from '../game-stop/server.ts';
import { examinePod } from '../outcome/pod-trouble.ts';
import { findWhyGateCloses } from '../pods/in-place/gate-need.ts';
import type { PlayerState } from '../pods/player-state.ts';
import { ANSWER_GATE } from '../well-known-keys.ts';
import { planAnswerGate, withAnswerGate } from './answer-gate.ts';
import { buildAnswerPatch } from './label.ts';

const workload = aWorkload({ players: PLAYERS });
const game = { name: 'game', ports: [{ name: 'game', containerPort: 8303 }] };
const probe = { readinessProbe: { tcpSocket: { port: 1 } } };
const exporter = { name: 'exporter', ports: [{ name: 'metrics', containerPort: 9100 }], ...probe };

it.each<[string, boolean, Container[], Partial<GameDeploymentSpec>?]>([
  ['no probe', true, [game]],
  ["only a helper's probe", true, [{ name: 'logs', ...probe }, game]],
  ["only an exporter's probe", true, [game, exporter], { players: { protocol: 'HTTP', port: 'game' } }],
  [
    'only the probe of an exporter that answers the query',
    true,
    [game, exporter],
    { players: { protocol: 'HTTP', port: 'metrics' } },
  ],
  [
    'a probe, and an exporter without one',
    false,
    [
      { ...game, ...probe },
      { ...exporter, readinessProbe: undefined },
    ],
    { players: { protocol: 'HTTP', port: 'game' } },
  ],
  ['a probe', false, [{ ...game, ...probe }]],
  ['no query', false, [game], { players: undefined }],
  ['disableReadinessGate', false, [game], { disableReadinessGate: true }],
])('a new pod with %s gets the gate: %s', (_, isGated, containers, spec) => {
  const pod = withAnswerGate(
    { metadata: { name: 'a' }, spec: { containers } },
    aWorkload({ players: PLAYERS, ...spec }),
  );
  expect(pod.spec.readinessGates).toEqual(isGated ? [{ conditionType: ANSWER_GATE }] : undefined);
});

/** Its containers have been ready for five seconds, after a long pull. */
function aGatedPod(state: PlayerState | undefined, gate?: Condition['status']): Pod {
  const pod = withAnswerGate(aGamePod(0, state).build(), workload);
  const ready = gate === 'True' ? { status: gate } : { status: 'False' as const, reason: 'ReadinessGatesNotReady' };
  pod.status!.conditions = [
    ...pod.status!.conditions!.filter(({ type }) => !['Ready', 'ContainersReady'].includes(type)),
    { type: 'ContainersReady', status: 'True', lastTransitionTime: iso(NOW - 5_000) },
    { type: 'Ready', ...ready, lastTransitionTime: iso(NOW - 600_000) },
    ...(gate ? [{ type: ANSWER_GATE, status: gate }] : []),
  ];
  return pod;
}

const nextStatusOf = (pod: Pod) => (planAnswerGate(pod, NOW) as Pod | undefined)?.status?.conditions?.[0]?.status;

it.each<[PlayerState | undefined, Condition['status'] | undefined, string | undefined]>([
  ['starting', undefined, undefined],
  ['empty', undefined, 'True'],
  ['occupied', 'False', 'True'],
  ['silent', 'True', undefined],
  ['starting', 'True', 'False'],
  [undefined, undefined, 'True'],
])('with the label %s, a gate that is %s becomes %s', (state, gate, next) => {
  expect(nextStatusOf(aGatedPod(state, gate))).toBe(next);
});

it('closes the gate after a crash, before the label follows', () => {
  const pod = aGatedPod('starting', 'True');
  const { metadata } = buildAnswerPatch(pod, workload, { state: 'empty' }, NOW) as Pod;
  const answered = { ...pod, metadata: { ...pod.metadata, ...metadata } };
  const containerStatuses = pod.status!.containerStatuses!.map((each) => ({ ...each, restartCount: 1 }));
  expect([answered, { ...answered, status: { ...pod.status, containerStatuses } }].map(nextStatusOf)).toEqual([
    undefined,
    'False',
  ]);
});

it('writes nothing to a pod from before the gate', () => {
  expect(planAnswerGate(aGamePod(0, 'empty').build(), NOW)).toBeUndefined();
});

it('says why a pod is not Ready, and allows for players on it', () => {
  const pod = aGatedPod('starting');
  expect(examinePod(pod).message).toContain('its game does not answer the query of spec.players');
  expect(readServer(pod, { isNodeReady: true }, NOW)).toMatchObject({
    isAvailable: false,
    mayServe: true,
    isBroken: false,
  });
});

it('counts a pod that has answered as neither available nor broken, until the kubelet reports it', () => {
  expect(readServer(aGatedPod('empty'), { isNodeReady: true }, NOW)).toMatchObject({
    isAvailable: false,
    isBroken: false,
  });
});

it('is no reason to close the gate of an update', () => {
  expect(findWhyGateCloses({ workload, pod: aGatedPod('empty', 'True'), listReaders: () => [] })).toBeUndefined();
});
