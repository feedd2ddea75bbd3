import { describe, expect, it, vi } from 'vitest';
import type { Attempt } from '../attempt.ts';
import type { WorkloadKey } from '../workload/types.ts';
import { type RolloutMemo, type RolloutRun, type RolloutRuns, startRollout } from './start.ts';
import type { StartRolloutRequest } from './types.ts';

/** Fakes one workflow ID and records the calls. A start fails while a run is open, and a superseded run completes. */
class FakeRuns implements RolloutRuns {
  readonly calls: string[] = [];
  readonly reads: string[] = [];
  /** Runs that another caller starts just before each `start`. */
  racers: RolloutRun[] = [];
  run: RolloutRun | null;

  constructor(run: RolloutRun | null) {
    this.run = run;
  }

  async newest() {
    this.reads.push('run');
    return this.run;
  }

  beginChangeRead() {
    this.reads.push('object');
    return async (before: string, after: string) => void this.reads.push(`${before} to ${after}`);
  }

  reportLostHistory() {
    this.calls.push('report');
  }

  async supersede(_key: WorkloadKey, runId: string, message: object) {
    this.calls.push(`supersede ${runId} ${JSON.stringify(message)}`);
  }

  async waitForEnd(_key: WorkloadKey, runId: string, _signal?: AbortSignal) {
    this.calls.push(`wait for ${runId}`);
    if (this.run?.runId === runId) this.run = { ...this.run, state: 'completed' };
  }

  async terminate(_key: WorkloadKey, runId: string) {
    this.calls.push(`terminate ${runId}`);
    if (this.run?.runId === runId) this.run = { ...this.run, state: 'lost' };
  }

  async start({ uid, number, toRevision, resumeAt }: StartRolloutRequest) {
    const racer = this.racers.shift();
    if (racer !== undefined) this.run = racer;
    if (this.run?.state === 'running') return null;
    this.calls.push(`start ${number}${resumeAt === undefined ? '' : ` at step ${resumeAt.stepIndex}`}`);
    this.run = { runId: `run-${number}`, state: 'running', memo: { number, uid, toRevision } };
    return {};
  }
}

const run = (state: RolloutRun['state'], number: number, memo: Partial<RolloutMemo> = {}): RolloutRun => ({
  runId: `run-${number}`,
  state,
  memo: { number, uid: 'u1', toRevision: 'new', ...memo },
});

const request = (number: number, changes: Partial<StartRolloutRequest> = {}): StartRolloutRequest => ({
  key: { kind: 'GameDeployment', namespace: 'games', name: 'lobby' },
  uid: 'u1',
  number,
  fromRevision: 'old',
  toRevision: 'new',
  rolledBack: false,
  spec: { steps: [], stepsHash: 'h', pausedByUser: false },
  ...changes,
});

const supersede = (runId: string, number: number) =>
  `supersede ${runId} {"number":${number},"revision":"new","rolledBack":false,"stableRevision":"old"}`;

const attempt = (signal = new AbortController().signal) => ({ number: 1, signal, heartbeat: () => undefined });

type Row = [string, RolloutRun | null, StartRolloutRequest, string[], number, boolean?];

const ROWS: Row[] = [
  ['starts if there is no run', null, request(1), ['start 1'], 1],
  ['starts no lower than firstNumber', null, request(0, { firstNumber: 4 }), ['start 4'], 4],
  ['starts after a completed older run', run('completed', 1), request(2), ['start 2'], 2],
  [
    'supersedes a running older run first',
    run('running', 1),
    request(2),
    [supersede('run-1', 2), 'wait for run-1', 'start 2'],
    2,
  ],
  ['keeps the requested run if it is running', run('running', 2), request(2), [], 2],
  ['keeps the requested run if it has completed', run('completed', 2), request(2), [], 2],
  ['keeps a later running run and returns its number', run('running', 5), request(2), [], 5],
  [
    'restarts the requested run at its step if it was terminated',
    run('lost', 2),
    request(2, { resumeAt: { stepIndex: 3, paused: true, aborted: false } }),
    ['start 2 at step 3'],
    2,
    true,
  ],
  [
    'restarts a deleted run at its step, and reports that',
    null,
    request(2, { resumeAt: { stepIndex: 3, paused: true, aborted: false } }),
    ['start 2 at step 3', 'report'],
    2,
    true,
  ],
  [
    'reports a deleted run that has no step to resume',
    null,
    request(2, { isRepair: true }),
    ['start 2', 'report'],
    2,
    true,
  ],
  [
    'reports nothing if a recovered workload begins a new rollout',
    null,
    request(1, { resumeAt: { stepIndex: 0, paused: false, aborted: false } }),
    ['start 1 at step 0'],
    1,
  ],
  ['starts after a terminated older run', run('lost', 1), request(2), ['start 2'], 2],
  [
    'continues the numbering of a completed run for another UID',
    run('completed', 7, { uid: 'u0' }),
    request(1),
    ['start 8'],
    8,
  ],
  [
    'after a workflow reset, does not reuse a later run to another revision',
    run('completed', 5, { toRevision: 'other' }),
    request(4),
    ['start 6'],
    6,
  ],
  [
    'after a workflow reset, does not reuse a later completed run to this revision',
    run('completed', 5),
    request(4),
    ['start 6'],
    6,
  ],
  [
    'after a workflow reset, supersedes a later running run to another revision',
    run('running', 5, { toRevision: 'other' }),
    request(4),
    [supersede('run-5', 6), 'wait for run-5', 'start 6'],
    6,
  ],
  [
    'supersedes a running run for another UID',
    run('running', 7, { uid: 'u0' }),
    request(1),
    [supersede('run-7', 8), 'wait for run-7', 'start 8'],
    8,
  ],
  [
    'supersedes a running run without a memo',
    { runId: 'x', state: 'running' },
    request(1),
    [supersede('x', 1), 'wait for x', 'start 1'],
    1,
  ],
  ['with number 0, starts run 1 if there is no run', null, request(0), ['start 1'], 1],
  ['with number 0, takes over a running run to this revision', run('running', 4), request(0), [], 4],
  [
    'with number 0, supersedes a running run to another revision',
    run('running', 4, { toRevision: 'other' }),
    request(0),
    [supersede('run-4', 5), 'wait for run-4', 'start 5'],
    5,
  ],
  ['with number 0, starts after a completed run to this revision', run('completed', 4), request(0), ['start 5'], 5],
];

describe('startRollout', () => {
  it.each(ROWS)('%s', async (_name, existing, startRequest, calls, number, restarted = false) => {
    const runs = new FakeRuns(existing);
    expect(await startRollout(runs, startRequest, attempt())).toMatchObject({ number, restarted });
    expect(runs.calls).toEqual(calls);
  });

  const awaited = request(2, { takesFirstAllowance: true });
  const back = request(2, { toRevision: 'old' });
  it.each<[string, RolloutRun, StartRolloutRequest, string[]]>([
    [
      'begins with the object if pods wait for the start',
      run('completed', 1),
      awaited,
      ['object', 'run', 'old to new'],
    ],
    [
      'reads the object again after waiting for a run',
      run('running', 1),
      awaited,
      ['object', 'run', 'object', 'run', 'old to new'],
    ],
    ['does not read the object to check that a run exists', run('running', 2), request(2), ['run']],
    ['compares a return with the rollout that it undoes', run('completed', 1), back, ['run', 'object', 'new to old']],
    [
      'does not compare a return with a rollout of another UID',
      run('completed', 1, { uid: 'u0' }),
      back,
      ['run', 'object', 'old to old'],
    ],
  ])('%s', async (_name, existing, startRequest, reads) => {
    const runs = new FakeRuns(existing);
    await startRollout(runs, startRequest, attempt());
    expect(runs.reads).toEqual(reads);
  });

  it('checks again after losing the race to start', async () => {
    const runs = new FakeRuns(null);
    runs.racers = [run('running', 2)];
    expect(await startRollout(runs, request(2, { isRepair: true }), attempt())).toMatchObject({
      number: 2,
      restarted: false,
    });
    expect(runs.calls).toEqual([]);
  });

  it.each<[RolloutRun['state'], boolean]>([
    ['running', false],
    ['completed', true],
  ])('reports whether a %s run has finished', async (state, isOver) => {
    expect(await startRollout(new FakeRuns(run(state, 2)), request(2), attempt())).toMatchObject({ number: 2, isOver });
  });

  it('fails as a local activity if the run has closed, because its final signal may be undelivered', async () => {
    const localAttempt: Attempt = { ...attempt(), isLocal: true };
    await expect(startRollout(new FakeRuns(run('completed', 2)), request(2), localAttempt)).rejects.toThrow(
      'has closed',
    );
    expect(await startRollout(new FakeRuns(run('running', 2)), request(2), localAttempt)).toMatchObject({
      isOver: false,
    });
    expect(await startRollout(new FakeRuns(run('completed', 1)), request(2), localAttempt)).toMatchObject({
      isNew: true,
    });
    await expect(startRollout(new FakeRuns(run('lost', 2)), request(2), localAttempt)).rejects.toThrow('has closed');
  });

  it('terminates a superseded run that does not close within 30 s', async () => {
    const timeout = vi.spyOn(AbortSignal, 'timeout').mockReturnValue(AbortSignal.abort(new Error('too long')));
    const runs = new FakeRuns(run('running', 1));
    runs.waitForEnd = async (_key, _runId, signal) => signal?.throwIfAborted();
    await startRollout(runs, request(2), attempt());
    expect(runs.calls).toEqual([supersede('run-1', 2), 'terminate run-1', 'start 2']);
    expect(timeout).toHaveBeenCalledWith(30_000);
    vi.restoreAllMocks();
  });

  it('is idempotent', async () => {
    const runs = new FakeRuns(run('running', 1));
    await startRollout(runs, request(2), attempt());
    const before = [...runs.calls];
    await startRollout(runs, request(2), attempt());
    expect(runs.calls).toEqual(before);
  });

  it('stops when it is canceled', async () => {
    const reason = new Error('cancelled');
    const started = startRollout(new FakeRuns(null), request(1), attempt(AbortSignal.abort(reason)));
    await expect(started).rejects.toBe(reason);
  });
});
