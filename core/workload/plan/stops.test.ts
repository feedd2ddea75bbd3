import { describe, expect, it } from 'vitest';
import type { HookRun } from '../../../crds/hook-run.ts';
import type { HookTemplate } from '../../../crds/hook-template.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { Metric } from '../../../crds/metric.ts';
import { aCountingRun, aGamePod, COUNT, PLAYERS, UPDATE, WAITING } from '../../../test/support/fixtures/game-pods.ts';
import { plan } from '../../../test/support/fixtures/plans.ts';
import { aWorkload, iso, NOW } from '../../../test/support/fixtures/pods.ts';
import type { Mark } from '../../pods/marks.ts';
import { GATE_CLOSED_REASON, READINESS_GATE } from '../../well-known-keys.ts';
import { buildHookRunForMark } from './hooks/hook-runs.ts';

const updateStrategy = {
  type: 'InplaceUpdate',
  maxUnavailable: 1,
  maxSurge: 0,
  inPlaceUpdateStrategy: { gracePeriodSeconds: 10 },
} as const;
const preDeleteUpdateStrategy = { hook: { templateName: 'drain' } };
const SAVE: Metric = { name: 'save', provider: { exec: { command: ['save'] } } };
const POLL: Metric = { name: 'poll', interval: '5s', provider: { exec: { command: ['players'] } } };
const EMPTY = aCountingRun(0, 'Successful', { value: '0' });
const SKIPPED = { hookRuns: [aCountingRun(0, 'Terminated')], gates: { skippedAtMs: NOW } };

const ordered = (...metrics: Metric[]) =>
  ({ metadata: { name: 'drain' }, spec: { policy: 'Ordered', metrics } }) as HookTemplate;

const afterGrace = (mark: Mark, hostPort = 7000): Pod =>
  aGamePod(0, undefined, mark)
    .notReady(20_000)
    .condition({
      type: READINESS_GATE,
      status: 'False',
      reason: GATE_CLOSED_REASON,
      message: 'r2',
      lastTransitionTime: iso(NOW - 20_000),
    })
    .with(({ spec }) => Object.assign(spec.containers[0]!, { ports: [{ containerPort: 8303, hostPort }] }))
    .build();

function metricsOf(mark: Mark, template: HookTemplate) {
  const workload = aWorkload({ preDeleteUpdateStrategy });
  const built = buildHookRunForMark(aGamePod(0).build(), mark, { workload, template, revisions: [] });
  return (built as { hookRun: HookRun }).hookRun.spec.metrics.map(({ name }) => name);
}

describe('with spec.players', () => {
  const movesOf = (pod: Pod, observed: object, spec = {}) =>
    plan({ spec: { updateStrategy, players: PLAYERS, ...spec }, pods: [pod], ...observed }).moves.map(
      (move) => `${move.act}${'permit' in move && move.permit === 'empty' ? ' if empty' : ''}`,
    );
  const waiting = () => aGamePod(0, 'occupied', WAITING).build();

  it('each write that stops the game asks once more', () => {
    expect(movesOf(waiting(), { hookRuns: [EMPTY] })).toEqual(['close-gate if empty']);
    expect(movesOf(afterGrace(WAITING), { hookRuns: [EMPTY] })).toEqual(['patch-images if empty']);
    expect(movesOf(waiting(), { hookRuns: [EMPTY] }, { replicas: 0 })).toEqual(['delete if empty']);
  });

  it("a skip and a hook's deadline overrule the players", () => {
    for (const observed of [SKIPPED, { hookRuns: [aCountingRun(0, 'Successful', { value: '2' })] }])
      expect([waiting(), afterGrace(WAITING)].flatMap((pod) => movesOf(pod, observed))).toEqual([
        'close-gate',
        'patch-images',
      ]);
  });

  it('after a failed check, the pod returns to service and waits again', () => {
    expect([afterGrace(WAITING), waiting()].flatMap((pod) => movesOf(pod, {}))).toEqual(['open-gate', 'mark']);
  });

  it('a hook of 0.6.0 that has saved before the players left runs again', () => {
    const withWait = (failed: number) => ({
      hookTemplates: { drain: ordered(SAVE) },
      hookRuns: [
        {
          ...EMPTY,
          spec: { metrics: [SAVE, { ...COUNT, name: 'holdfast-players' }] },
          status: {
            phase: 'Successful',
            metricResults: [{ name: 'holdfast-players', failed, measurements: [{ value: '0' }] }],
          },
        },
      ],
    });
    const moves = [1, 0].flatMap((failed) =>
      movesOf(aGamePod(0, 'empty', UPDATE).build(), withWait(failed), { preDeleteUpdateStrategy }),
    );
    expect(moves).toEqual(['mark', 'close-gate if empty']);
  });

  it("a pod keeps its hook's result in its grace period, although no other update may start", () => {
    const allowance = { revision: 'r2', partition: 0, paused: true };
    expect(movesOf(afterGrace(WAITING), { hookRuns: [EMPTY], allowance, nowMs: NOW - 15_000 })).toEqual([]);
  });

  it('a drained pod is owed its post-update hook when a mere wait replaces its hook', () => {
    const hooks = {
      preInplaceUpdateStrategy: preDeleteUpdateStrategy,
      postInplaceUpdateStrategy: preDeleteUpdateStrategy,
    };
    const pod = aGamePod(0, 'occupied', { ...UPDATE, kind: 'scale-in', gate: 'preinplace' }, 'r2').build();
    expect(plan({ spec: { replicas: 0, players: PLAYERS, ...hooks }, pods: [pod] }).moves).toMatchObject([
      { mark: { onlyWaits: true }, postUpdateMark: { kind: 'updated' } },
    ]);
  });

  it('a new hook takes the place of the wait', () => {
    const observed = { hookRuns: [aCountingRun(0, 'Running')], hookTemplates: { drain: ordered(COUNT) } };
    expect([{}, { preDeleteUpdateStrategy }].map((spec) => movesOf(waiting(), observed, spec))).toEqual([[], ['mark']]);
  });
});

describe('with only a hook', () => {
  const RECHECK: Mark = { ...UPDATE, isRecheck: true };
  const planOf = (pod: Pod, observed: object = {}, drain = ordered(SAVE, POLL)) =>
    plan({
      spec: { updateStrategy, preDeleteUpdateStrategy },
      pods: [pod],
      hookTemplates: { drain },
      hookRuns: [EMPTY],
      ...observed,
    });

  it('its last poll runs again after the grace period, and the restart waits for it', () => {
    expect(planOf(afterGrace(UPDATE)).moves).toMatchObject([{ act: 'mark', mark: { isRecheck: true } }]);
    expect(metricsOf(RECHECK, ordered(SAVE, POLL))).toEqual(['poll']);
    const { moves, blockers } = planOf(afterGrace(RECHECK), { hookRuns: [aCountingRun(0, 'Running')] });
    expect([moves, blockers[0]?.reason]).toEqual([[], 'GateWaiting']);
    expect(planOf(afterGrace(RECHECK)).moves).toMatchObject([{ act: 'patch-images' }]);
  });

  it('its last poll runs again after the wait for a Service too', () => {
    const spec = { updateStrategy: { ...updateStrategy, inPlaceUpdateStrategy: {} }, preDeleteUpdateStrategy };
    const behindService = { listReadyReaders: () => undefined, findDeparture: () => undefined };
    expect(planOf(afterGrace(UPDATE), { spec, ...behindService }).moves).toMatchObject([{ mark: { isRecheck: true } }]);
    expect(planOf(afterGrace(UPDATE), { spec }).moves).toMatchObject([{ act: 'patch-images' }]);
  });

  it('nothing is repeated without a host port, after a skip, or if the hook ends with an action', () => {
    const plans = [
      planOf(afterGrace(UPDATE, 0)),
      planOf(afterGrace(UPDATE), SKIPPED),
      planOf(afterGrace(UPDATE), {}, ordered(POLL, SAVE)),
    ];
    for (const { moves } of plans) expect(moves).toMatchObject([{ act: 'patch-images' }]);
  });
});
