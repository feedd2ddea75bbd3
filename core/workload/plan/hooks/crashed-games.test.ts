import { describe, expect, it } from 'vitest';
import type { HookRun } from '../../../../crds/hook-run.ts';
import type { HookTemplate } from '../../../../crds/hook-template.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import { aCountingRun, aGamePod, COUNT, UPDATE } from '../../../../test/support/fixtures/game-pods.ts';
import { NOW } from '../../../../test/support/fixtures/pods.ts';
import { statefulSetPlan } from '../../../../test/support/fixtures/stateful-sets.ts';
import { HOST_PORTS_ANNOTATION } from '../../../pods/host-ports.ts';

const CRASH_LOOP = { state: { waiting: { reason: 'CrashLoopBackOff' } }, restartCount: 3, ready: false };
const NO_ANSWER = aCountingRun(0, 'Running', { phase: 'Error' });
const BUSY = aCountingRun(0, 'Running', { value: '3' }, 30_000);

/** The pod has the containers `game` and `backup`. */
const crashing = (name: string, hasHostPort = true, revision = 'r1'): Pod =>
  aGamePod(0, undefined, UPDATE, revision)
    .notReady()
    .annotated(hasHostPort ? { [HOST_PORTS_ANNOTATION]: '{"game":7000}' } : {})
    .with(({ spec, status }) => {
      spec.containers.push({ name: 'backup', ports: hasHostPort ? [{ containerPort: 9100, hostPort: 9100 }] : [] });
      const statuses = status!.containerStatuses!;
      statuses.push({ ...statuses[0]!, name: 'backup' });
      Object.assign(statuses.find((each) => each.name === name) ?? {}, CRASH_LOOP);
    })
    .build();

describe.each([
  ['InplaceUpdate', 'close-gate'],
  ['RollingUpdate', 'delete'],
] as const)('under %s', (type, move) => {
  const planOf = (pod: Pod, run?: HookRun, replicas = 1) =>
    statefulSetPlan({
      spec: { replicas, updateStrategy: { type }, preDeleteUpdateStrategy: { hook: { templateName: 'empty' } } },
      hookTemplates: run ? { empty: { spec: { metrics: [COUNT] } } as HookTemplate } : {},
      pods: [pod],
      hookRuns: run ? [run] : [],
    });
  const outcomeOf = (...args: Parameters<typeof planOf>) => {
    const { moves, blockers } = planOf(...args);
    return moves[0]?.act ?? blockers[0]?.reason;
  };

  it.each([
    ['polls without an answer', NO_ANSWER],
    ['runs a query that exits with code 1', aCountingRun(0, 'Running', { exitCode: 1 })],
    ['has ended with an error', aCountingRun(0, 'Error')],
    ['has failed', aCountingRun(0, 'Failed')],
    ['keeps hearing of players from another service', BUSY],
    ['has no template', undefined],
  ])('a game that cannot start is updated although its helper runs and its hook %s', (_, run) => {
    expect(outcomeOf(crashing('game'), run)).toBe(move);
  });

  it('a hook that gets answers has 30 s', () => {
    const plan = planOf(crashing('game'), aCountingRun(0, 'Running', { value: '3' }, 10_000));
    expect(plan).toMatchObject({ moves: [], lookAgainAtMs: NOW + 20_000 });
  });

  it('without host ports, a hook without an answer shows that the first container is the game', () => {
    expect(outcomeOf(crashing('game', false), NO_ANSWER)).toBe(move);
    // The update in place restarts only the container that is down.
    expect(outcomeOf(crashing('game', false), BUSY)).toBe(type === 'InplaceUpdate' ? move : 'GateWaiting');
  });

  it.each([true, false])('a running game is kept, silent or not, while its helper crashes (host port: %s)', (has) => {
    for (const run of [NO_ANSWER, BUSY]) expect(outcomeOf(crashing('backup', has), run)).toBe('GateWaiting');
    expect(planOf(crashing('none'), NO_ANSWER).blockers[0]?.message).toContain('which gets no answer');
  });

  it('a crashing helper that comes first is not taken for the game', () => {
    const pod = crashing('backup', false);
    pod.spec.containers.reverse();
    expect(outcomeOf(pod, NO_ANSWER)).toBe('GateWaiting');
  });

  it('a Job goes on beside a poll that gets no answer', () => {
    const run = { ...NO_ANSWER, spec: { metrics: [COUNT, { name: 'copy', provider: {} }] } };
    expect(outcomeOf(crashing('game', true, 'r2'), run, 0)).toBe('GateWaiting');
  });

  it('a scale-in waits for a hook that works', () => {
    expect([BUSY, NO_ANSWER].map((run) => outcomeOf(crashing('game', true, 'r2'), run, 0))).toEqual([
      'GateWaiting',
      'delete',
    ]);
  });
});
