/** A Command counts as applied only once a rebuild would keep its effect. */
import { WorkflowNotFoundError } from '@temporalio/client';
import { expect, test, vi } from 'vitest';
import { memoryOf, sequenceOf } from '../../core/rollout/behind.ts';
import type { QueriedMemory } from '../../core/workload/memory.ts';
import type { Command, CommandSpec, CommandStatus } from '../../crds/command.ts';
import type { GameWorkloadStatus } from '../../crds/game-workload.ts';
import { aCommand, at, CREATED_MS } from '../../test/support/fixtures/commands.ts';
import { RolloutScenario } from '../../test/support/fixtures/rollout.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { FORMAT_MEMO } from '../../workflows/old-formats.ts';
import { type AttemptPorts, attemptCommand } from './attempt.ts';
import { createRuns } from './runs.ts';

useTestClock('manual');

const WORKLOAD = 'gamedeployment/games/lobby';
const ROLLOUT = `${WORKLOAD}/rollout`;
const ABORTED = [
  { type: 'Progressing', status: 'False', reason: 'RolloutAborted' },
] as GameWorkloadStatus['conditions'];

const POLICY = {
  metadata: { creationTimestamp: at(-60), generation: 1 },
  spec: { policyName: 'holdfast-commands', validationActions: ['Deny'] },
};

interface FakeRun {
  runId: string;
  state: string;
  memo: object;
}

/** A GameDeployment with an open rollout, and a Command for it. Only a test writes the workload's status. */
class World {
  readonly rollout = new RolloutScenario([{ partition: 1 }]);
  readonly status: GameWorkloadStatus = {
    ...{ currentRevision: 'lobby-old', updateRevision: 'lobby-new' },
    sequences: { rollout: this.rollout.state.sequence },
  };
  readonly workloadMemory: QueriedMemory = {
    sequences: [this.rollout.state.sequence],
    stableRevision: 'lobby-old',
    generation: 1,
  };
  readonly runs: Record<string, FakeRun[]> = { [WORKLOAD]: [], [ROLLOUT]: [] };
  readonly updates: string[] = [];
  readonly #results = new Map<string, string>();
  readonly #command: Command;

  constructor(spec: Partial<CommandSpec>) {
    vi.setSystemTime(CREATED_MS);
    this.#command = aCommand(spec);
    this.start(WORKLOAD, 'workload-1');
    this.start(ROLLOUT, 'rollout-1');
  }

  /** Ends the open run with `state`. */
  start(workflowId: string, runId: string, state = 'TERMINATED'): void {
    const runs = this.runs[workflowId]!;
    if (runs[0]) runs[0].state = state;
    runs.unshift({ runId, state: 'RUNNING', memo: { uid: 'uid', toRevision: 'lobby-new', ...FORMAT_MEMO } });
  }

  async attempt(): Promise<CommandStatus | undefined> {
    const withDeadline = (_: number, request: () => unknown) => request();
    const workflow = { getHandle: (id: string, runId?: string) => this.#handle(id, runId), signalWithStart: vi.fn() };
    const workload = {
      metadata: { namespace: 'games', name: 'lobby', uid: 'uid', generation: 1 },
      status: this.status,
    };
    const client = {
      get: async ({ kind }: { kind: string }) =>
        structuredClone({ Command: this.#command, GameDeployment: workload }[kind] ?? POLICY),
      patch: async (_type: unknown, _ref: unknown, { body }: { body: { status?: CommandStatus } }) =>
        Object.assign(this.#command, body.status && { status: { ...this.#command.status, ...body.status } }),
    };
    const pods = { in: () => ({ byIndex: () => [] }), byIndex: () => [] };
    const temporal = { workflow, withDeadline, connection: { withDeadline }, options: {} };
    const ports = { client, temporal, stores: { pods }, log: { warn: vi.fn() }, nowMs: () => Date.now() };
    const runs = createRuns(ports as never);
    const attempt = attemptCommand({ ...ports, runs: () => runs } as unknown as AttemptPorts, this.#command.metadata);
    await Promise.all([attempt.catch(() => undefined), vi.runAllTimersAsync()]);
    return this.#command.status;
  }

  #rolloutMemory() {
    return { ...memoryOf(this.rollout.state), latest: sequenceOf(this.rollout.state) };
  }

  #handle(workflowId: string, runId?: string) {
    const run = this.runs[workflowId]!.find((each) => runId === undefined || each.runId === runId)!;
    const notFound = () => Promise.reject(new WorkflowNotFoundError('not found', workflowId, runId));
    const type = workflowId === ROLLOUT ? 'rollout' : 'workload';
    return {
      describe: async () =>
        run ? { ...run, type, status: { name: run.state }, closeTime: new Date(), raw: {} } : await notFound(),
      query: async () => (workflowId === ROLLOUT ? this.#rolloutMemory() : this.workloadMemory),
      terminate: async () => Object.assign(run, { state: 'TERMINATED' }),
      getUpdateHandle: () => ({ result: async () => this.#results.get(run.runId) ?? (await notFound()) }),
      executeUpdate: async (verb: 'abort') => {
        this.updates.push(run.runId);
        if (workflowId === WORKLOAD) this.workloadMemory.command = Date.now();
        this.#results.set(run.runId, workflowId === ROLLOUT ? this.rollout.advanceTime(1).send(verb) : 'Done');
        return this.#results.get(run.runId);
      },
    };
  }
}

test('an abort is pending until the status has it, and is sent once', async () => {
  const world = new World({ verb: 'abort' });
  expect(await world.attempt()).toMatchObject({ phase: 'Pending' });
  world.status.conditions = ABORTED;
  expect(await world.attempt()).toMatchObject({ phase: 'Applied' });
  expect(world.updates).toEqual(['rollout-1']);
});

test('a status that follows soon needs no second attempt', async () => {
  const world = new World({ verb: 'abort' });
  setTimeout(() => Object.assign(world.status, { conditions: ABORTED }), 300);
  expect(await world.attempt()).toMatchObject({ phase: 'Applied' });
});

test('a status without any decision of the rollout does not count', async () => {
  const world = new World({ verb: 'abort' });
  delete world.status.sequences;
  expect(await world.attempt()).toMatchObject({ phase: 'Pending' });
});

test("while the template is invalid, the abort's number in the status is enough", async () => {
  const world = new World({ verb: 'abort' });
  world.status.updateRevision = 'lobby-invalid';
  expect(await world.attempt()).toMatchObject({ phase: 'Pending' });
  world.status.sequences = { rollout: world.rollout.state.sequence };
  expect(await world.attempt()).toMatchObject({ phase: 'Applied' });
});

test.each([
  ['TERMINATED', { phase: 'Expired', reason: 'OutcomeUnknown' }],
  ['COMPLETED', { phase: 'Applied' }],
])('if its run is %s before the status has it, a Command ends as %j, and is not repeated', async (state, result) => {
  const world = new World({ verb: 'abort' });
  setTimeout(() => world.start(ROLLOUT, 'rollout-2', state), 300);
  expect(await world.attempt()).toMatchObject(result);
  expect(world.updates).toEqual(['rollout-1']);
});

test('a Command waits for the run that replaces one of an old release', async () => {
  const world = new World({ verb: 'abort' });
  world.runs[ROLLOUT]![0]!.memo = { uid: 'uid' };
  expect(await world.attempt()).toBeUndefined();
  world.start(ROLLOUT, 'rollout-2');
  await world.attempt();
  expect(world.updates).toEqual(['rollout-2']);
});

test("a Command for a pod's hook waits for the run that replaces a workload's which is behind", async () => {
  const world = new World({ verb: 'abort', pod: 'lobby-a' });
  world.workloadMemory.sequences = [1];
  expect(await world.attempt()).toBeUndefined();
  world.start(WORKLOAD, 'workload-2');
  world.workloadMemory.sequences = [world.status.sequences!.rollout!];
  await world.attempt();
  expect(world.updates).toEqual(['workload-2']);
});

test("a Command for a pod's hook is pending until the status has it", async () => {
  const world = new World({ verb: 'abort', pod: 'lobby-a' });
  expect(await world.attempt()).toMatchObject({ phase: 'Pending' });
  world.status.sequences!.command = world.workloadMemory.command!;
  world.workloadMemory.sequences.push(world.workloadMemory.command!);
  expect(await world.attempt()).toMatchObject({ phase: 'Applied' });
  expect(world.updates).toEqual(['workload-1']);
});

test("a Command for a pod's hook has an unknown outcome if its run is rebuilt before the status has it", async () => {
  const world = new World({ verb: 'abort', pod: 'lobby-a' });
  setTimeout(() => world.start(WORKLOAD, 'workload-2'), 300);
  expect(await world.attempt()).toMatchObject({ reason: 'OutcomeUnknown', message: expect.stringContaining('repeat') });
});

test.each([{}, { revision: 'lobby-new' }])(
  'after a lost database, an abort with %j waits for the rollout',
  async (spec) => {
    const world = new World({ verb: 'abort', ...spec });
    world.runs[ROLLOUT] = [];
    expect(await world.attempt()).toBeUndefined();
    world.start(ROLLOUT, 'rollout-2');
    setTimeout(() => Object.assign(world.status, { conditions: ABORTED }), 300);
    expect(await world.attempt()).toMatchObject({ phase: 'Applied' });
    expect(world.updates).toEqual(['rollout-2']);
  },
);

test('a Command that expires before the rebuild says to repeat it', async () => {
  const world = new World({ verb: 'abort' });
  world.runs[ROLLOUT] = [];
  await world.attempt();
  vi.setSystemTime(CREATED_MS + 3_600_000);
  expect(await world.attempt()).toMatchObject({ phase: 'Expired', message: expect.stringContaining('Repeat') });
});

test.each<GameWorkloadStatus>([
  { updateRevision: 'lobby-old' },
  {
    conditions: [
      { type: 'Progressing', status: 'False', reason: 'InvalidTemplate' },
    ] as GameWorkloadStatus['conditions'],
  },
])('with the status %j, no rollout is awaited', async (status) => {
  const world = new World({ verb: 'abort' });
  world.runs[ROLLOUT] = [];
  Object.assign(world.status, status);
  expect(await world.attempt()).toMatchObject({ phase: 'Rejected', message: expect.stringContaining('No rollout') });
});

test('a Command for a hook in the status waits until a new run has observed the pods', async () => {
  const world = new World({ verb: 'abort', pod: 'lobby-a' });
  world.status.preDeleteHookCondition = [{ podName: 'lobby-a' }];
  world.runs[WORKLOAD] = [];
  expect(await world.attempt()).toBeUndefined();
  world.start(WORKLOAD, 'workload-2');
  world.workloadMemory.hasReported = false;
  expect(await world.attempt()).toBeUndefined();
  world.workloadMemory.hasReported = true;
  await world.attempt();
  expect(world.updates).toEqual(['workload-2']);
});
