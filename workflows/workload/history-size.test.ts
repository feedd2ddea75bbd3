/** Tests the activities and signals that the workload workflow skips to keep its history small (docs/adr/0018). */
import { beforeEach, describe, expect, it, vi } from 'vitest';
import type { Observation } from '../../activities/workload/types.ts';
import type { Blocker } from '../../core/workload/plan/types.ts';
import {
  ActivityFailure,
  allow,
  carried,
  close,
  done,
  names,
  play,
  reportResult,
  ring,
  seen,
  stage,
  TemporalFailure,
  told,
} from '../../test/support/fixtures/workload-workflow.ts';
import { VERSION_MEMO_KEY, WORKLOAD_VERSION } from './version.ts';

const statusWrites = () => names().filter((name) => name === 'report');

describe('a template without a revision', () => {
  const unrecorded = seen({ updateRevision: null, generation: 2 });

  it('is recorded, and the observation returned by recordRevision is used', async () => {
    stage.activities.recordRevision = () => ({
      ...{ updateRevision: 'r2', written: {} },
      seen: seen({ generation: 2, moves: [close] }),
    });
    await play([unrecorded], carried());
    expect(told('recordRevision')).toMatchObject([{ look: { uid: 'u', context: { stableRevision: 'r1' } } }]);
    expect(names()).toContain('updatePodsInPlace');
  });

  it.each([
    { what: 'another object', changes: { uid: 'other' } },
    { what: 'an object that is being deleted', changes: { deleting: true } },
    { what: 'a template that changed again', changes: { updateRevision: null } },
  ])('is observed again if recordRevision finds $what', async ({ changes }) => {
    stage.activities.recordRevision = () => ({
      updateRevision: 'r2',
      written: {},
      seen: seen({ moves: [close], ...changes }),
    });
    await play([unrecorded], carried());
    expect(names()).not.toContain('updatePodsInPlace');
  });
});

describe('a rollout that has just been started', () => {
  const fakeStartRollout = (isNew: boolean) => {
    stage.activities.startRollout = () => ({ number: 1, restarted: false, isOver: false, isNew });
  };
  const stableState = () => carried({ rollout: null });

  it('gets no revise signal for the spec it was started with', async () => {
    fakeStartRollout(true);
    await play([seen(), seen()], stableState());
    expect(told('signal revise')).toEqual([]);
  });

  it('gets a revise signal if it has an unexpected number', async () => {
    stage.activities.startRollout = () => ({ number: 7, restarted: false, isOver: false, isNew: true });
    await play([seen()], stableState());
    expect(told('signal revise')).toHaveLength(1);
  });

  it('may send its first allowance before startRollout returns', async () => {
    stage.activities.startRollout = () => {
      allow(1)();
      return { number: 1, restarted: false, isOver: false, isNew: true };
    };
    await play([seen({ moves: [close] }), seen({ moves: [close] })], stableState());
    expect(names()).toContain('updatePodsInPlace');
  });

  it('does not block the status if it sends no allowance', async () => {
    fakeStartRollout(true);
    vi.useFakeTimers({ now: 0 });
    const late = () => {
      vi.setSystemTime(2_000);
      return seen({ inTransition: true, isQuiet: false });
    };
    await play([seen(), late], stableState()).finally(() => vi.useRealTimers());
    expect(statusWrites()).toHaveLength(1);
  });

  it('gets a revise signal if it was already running', async () => {
    fakeStartRollout(false);
    await play([seen()], stableState());
    expect(told('signal revise')).toHaveLength(1);
  });

  it('defers the status until its first allowance', async () => {
    fakeStartRollout(true);
    await play([seen()], stableState());
    expect(statusWrites()).toEqual([]);
  });
});

describe('a status that is about to be superseded', () => {
  const reached = seen({ reached: true });

  it('is skipped if the rollout responds to reached', async () => {
    stage.activities['signal reached'] = allow(6, { partition: 0 });
    await play([reached, seen({ partition: 0 })], carried());
    expect(statusWrites()).toHaveLength(1);
  });

  it('is written after a short delay if the rollout does not respond', async () => {
    await play([reached, reached], carried());
    expect(told('wait').some((ms) => Number(ms) > 1_000 && Number(ms) <= 1_500)).toBe(true);
    expect(statusWrites()).toHaveLength(1);
  });

  it('is written if reached only repeats an earlier signal', async () => {
    stage.activities['signal reached'] = allow(6);
    await play([reached, reached], carried());
    expect(told('signal reached')).toHaveLength(2);
    expect(statusWrites()).toHaveLength(1);
  });

  it('is skipped for pending reconcile requests, but not indefinitely', async () => {
    const withReconcileRequest = () => {
      ring('pods')();
      return seen();
    };
    await play([withReconcileRequest, withReconcileRequest, withReconcileRequest, withReconcileRequest], carried());
    expect(statusWrites().length).toBeGreaterThanOrEqual(1);
    expect(statusWrites().length).toBeLessThan(4);
  });

  it('is skipped for a wave that has just started', async () => {
    await play([seen({ moves: [close] })], carried());
    expect(statusWrites()).toEqual([]);
  });
});

describe('the status of a wave', () => {
  const broken = { reason: 'ImagePullBackOff', message: 'lobby-a cannot pull its image' } as unknown as Blocker;
  /** Applies `changes` to a second wave, because the status of the first is debounced. */
  const runWaves = async (changes: Partial<Observation>) => {
    vi.useFakeTimers({ now: 0 });
    const late = () => {
      vi.setSystemTime(60_000);
      return seen({ moves: [close], ...changes });
    };
    await play([seen({ moves: [close] }), late], carried()).finally(() => vi.useRealTimers());
  };
  const writeOrder = () => names().filter((name) => /^(moves applied|report|local report)$/.test(name));

  beforeEach(() => {
    const note = (name: string) => stage.story.push([name, undefined]);
    stage.activities.updatePodsInPlace = async () => {
      for (let turn = 0; turn < 50; turn += 1) await Promise.resolve();
      note('moves applied');
      return done;
    };
    stage.activities['local report'] = () => {
      note('local report');
      return reportResult();
    };
  });

  it('is written after the wave by a local activity', async () => {
    await runWaves({});
    expect(writeOrder()).toEqual(['moves applied', 'moves applied', 'report', 'local report']);
  });

  it('is written during the wave by a regular activity if a blocker needs the user', async () => {
    await runWaves({ blockers: [broken] });
    expect(writeOrder()).toEqual(['moves applied', 'report', 'moves applied']);
  });
});

it('retries a status write that was skipped because the spec changed', async () => {
  stage.activities.report = () => undefined;
  await play([seen(), seen()], carried());
  expect(told('wait')).toContain(30_000);
});

it('fails the workflow task for an unsupported workflow version', async () => {
  stage.memo = { [VERSION_MEMO_KEY]: WORKLOAD_VERSION + 1 };
  await expect(play([seen()], carried())).rejects.toThrow('does not support workflow version');
});

it.each([
  { when: 'on first execution', failure: ActivityFailure },
  { when: 'on replay', failure: TemporalFailure },
])('a failed local activity falls back to one regular activity $when', async ({ failure }) => {
  stage.activities['local report'] = () => Promise.reject(new failure());
  await play([seen(), seen()], carried());
  expect(statusWrites()).toHaveLength(2);
});
