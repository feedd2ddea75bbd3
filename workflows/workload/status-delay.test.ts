/** A seeded test of one promise: no status is wrong about a decision for two seconds, however long the rollout was stuck. */
import { expect, it } from 'vitest';
import { isAborted } from '../../core/reasons.ts';
import { findCondition } from '../../core/util/conditions.ts';
import { Random } from '../../test/model/random.ts';
import { apiError } from '../../test/support/fixtures/fake-cluster.ts';
import { DRAIN_HOOK, RunningWorkload, WITH_PLAYERS } from '../../test/support/fixtures/running-workload.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { describeSeed, freshSeeds } from '../../test/support/tier.ts';

useTestClock('manual');

const LIMIT_MS = 2_000;
const PODS = 6;
const EVENTS = 10;
/** Each backoff on the way ends between two of these. */
const GAPS_MS = [300, 3_000, 3_000, 12_000, 35_000, 70_000, 200_000];

const create = (spec: object, occupied = 0): RunningWorkload =>
  new RunningWorkload({ type: 'RollingUpdate', pods: PODS, maxUnavailable: 3, spec }, occupied);

const STUCK_ROLLOUTS: Record<string, () => RunningWorkload> = {
  'waits for players': () => create(WITH_PLAYERS, PODS),
  'waits for hooks': () => create(DRAIN_HOOK),
  'has pods that never start': () => Object.assign(create({ progressDeadlineSeconds: 100 }), { isBroken: true }),
  'has its deletions refused'() {
    const world = create(DRAIN_HOOK);
    world.cluster.fail({
      verb: 'delete',
      plural: 'pods',
      error: apiError('forbidden'),
      times: Number.POSITIVE_INFINITY,
    });
    return world;
  },
};

const isRunning = ({ rollout }: RunningWorkload): boolean => rollout.state.view.phase === 'Progressing';

/** Each compares the status with the rollout's own state or with the cluster, and not with what the controller computes. */
const LIES: Record<string, (world: RunningWorkload) => boolean> = {
  'a pause': ({ rollout, status }) =>
    (rollout.state.view.phase === 'Paused') !== (findCondition(status.conditions, 'Paused')?.status === 'True'),
  'an abort': ({ rollout, status }) => (rollout.state.view.phase === 'Aborted') !== isAborted(status),
  'the deadline': ({ rollout, status }) =>
    (rollout.state.view.blocked !== undefined) !==
    (findCondition(status.conditions, 'Progressing')?.reason === 'ProgressDeadlineExceeded'),
  'a failed hook': (world) =>
    isRunning(world) &&
    world.listHooked('Failed').length > 0 !==
      (findCondition(world.status.conditions, 'Degraded')?.reason === 'GateFailed'),
  'a wait that is over': (world) =>
    (world.status.waiting ?? []).some(
      ({ reason, pod = '' }) => reason === 'GateWaiting' && !world.listHooked('Running').includes(pod),
    ),
  'what a stuck rollout waits for': (world) =>
    isRunning(world) &&
    world.nowMs > world.changedAtMs &&
    world.pods.length === PODS &&
    world.listHooked('Running').length > 0 &&
    world.listHooked('Failed').length + world.listHooked('Successful').length === 0 &&
    world.status.waiting?.[0]?.reason !== 'GateWaiting',
};

function act(world: RunningWorkload, random: Random): string {
  const server = random.pick(world.listHooked('Running'));
  if (server === undefined || random.chance(0.4)) {
    const { phase } = world.rollout.state.view;
    const command =
      phase === 'Aborted' ? 'retry' : random.pick([phase === 'Paused' ? 'resume' : 'pause', 'abort'] as const)!;
    world.rollout.send(command);
    return command;
  }
  const fails = !world.occupied.has(server) && random.chance(0.25);
  if (fails) world.endHook(server, 'Failed');
  else world.empty(server);
  return `${server} ${fails ? 'fails' : 'is done'}`;
}

const RUNS = Object.keys(STUCK_ROLLOUTS).flatMap((what) =>
  freshSeeds(60).map((seed) => ({ what, seed, name: describeSeed(seed) })),
);

it.each(RUNS)('a rollout that $what, $name', async ({ what, seed }) => {
  const random = new Random(seed);
  const world = STUCK_ROLLOUTS[what]!();
  const isNoisy = seed % 2 === 1;
  const trueAtMs = new Map<string, number>();
  const trace: string[] = [];
  const check = (): void => {
    for (const [subject, isLie] of Object.entries(LIES)) {
      if (!trueAtMs.has(subject) || !isLie(world)) trueAtMs.set(subject, world.nowMs);
      if (world.nowMs - trueAtMs.get(subject)! < LIMIT_MS) continue;
      expect.fail(
        `wrong about ${subject} at ${world.elapsedMs} ms:\n${trace.join('\n')}\n${JSON.stringify(world.status.waiting)}`,
      );
    }
  };
  try {
    for (let event = 0; event <= EVENTS; event++) {
      const endMs = world.nowMs + (event === EVENTS ? LIMIT_MS : random.pick(GAPS_MS)!);
      await world.runUntil(() => {
        if (isNoisy && world.nowMs % 7_000 === 0) world.shake(random.pick(world.pods)!.metadata.name);
        if (world.nowMs % 100 === 0 && world.status.conditions !== undefined) check();
        return world.nowMs >= endMs;
      });
      trace.push(`${world.elapsedMs} ms: ${act(world, random)}`);
    }
  } finally {
    await world.stop();
  }
});
