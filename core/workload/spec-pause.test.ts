/** Tests who owns `paused: true` and which writes are planned, for sequences of spec edits and rollout views. */
import { describe, expect, it } from 'vitest';
import type { RolloutView } from '../rollout/types.ts';
import {
  isPauseWriteDue,
  liftedPause,
  observeSpecPause,
  planPauseWrite,
  recordPauseWriteError,
  recordPauseWriteStarted,
  recordPauseWritten,
  type SpecPause,
} from './spec-pause.ts';
import { newWorkloadState, type RolloutLink, type WorkloadState } from './state.ts';

const FIRST = 'r2/1/1000';
const SECOND = 'r2/3/9000';

type Pause = RolloutView['pause'];

/** Pauses at step 1 and step 3. Their marks (`holdfast.dev/paused-at` values) are FIRST and SECOND. */
const atFirst: Pause = { reason: 'PausedByCanaryPauseStep', startedAtMs: 1_000 };
const atSecond: Pause = { reason: 'PausedByCanaryPauseStep', startedAtMs: 9_000 };

class Fixture {
  readonly state: WorkloadState = newWorkloadState();
  object: SpecPause = { pausedByUser: false, writePaused: true };

  constructor(pause: Pause | 'no view' = atFirst) {
    this.setRolloutPause(pause);
  }

  setRolloutPause(pause: Pause | 'no view'): this {
    const stepIndex = pause === atSecond ? 3 : 1;
    const view = { phase: 'Paused', stepIndex, ...(pause === undefined ? {} : { pause }) } as RolloutView;
    const link = { number: 1, fromRevision: 'r1', toRevision: 'r2', isOpen: true };
    this.state.rollout = { ...link, view: pause === 'no view' ? null : view } as RolloutLink;
    return this;
  }

  /** Simulates an edit by another client. */
  edit(change: Partial<SpecPause>): this {
    Object.assign(this.object, change);
    return this;
  }

  /** Returns whether the user has paused the workload, and the mark of the lifted pause. */
  observe(): { byUser: boolean; lifted: string | undefined } {
    const { pausedByUser } = observeSpecPause(this.state, this.object);
    const lifted = liftedPause(this.state)?.mark;
    this.state.pausedByUser = pausedByUser;
    return { byUser: pausedByUser, lifted };
  }

  /** Observes and starts the planned write, which is never applied. */
  startWrite(): void {
    this.observe();
    const write = planPauseWrite(this.state, this.object);
    if (write !== null) recordPauseWriteStarted(this.state, write);
  }

  /** Observes and applies the planned write to `object`, as the API server would. */
  sync(hasResponse = true): string {
    this.observe();
    const write = planPauseWrite(this.state, this.object);
    if (write === null) return 'nothing';
    recordPauseWriteStarted(this.state, write);
    if (write.act === 'set') this.object = { ...this.object, pausedByUser: true, pausedAt: write.mark };
    if (write.act === 'take-back') this.object.pausedByUser = false;
    if (write.act !== 'set') delete this.object.pausedAt;
    if (hasResponse) recordPauseWritten(this.state, write);
    return `${write.act} ${write.mark}`;
  }
}

const paused = () => {
  const fixture = new Fixture();
  fixture.sync();
  return fixture;
};

describe('a rollout pause', () => {
  it('is written once and does not count as a user pause', () => {
    const fixture = new Fixture();
    expect(fixture.sync()).toBe(`set ${FIRST}`);
    expect([fixture.observe(), fixture.sync()]).toEqual([{ byUser: false, lifted: undefined }, 'nothing']);
  });

  it.each<[string, (fixture: Fixture) => Fixture]>([
    ['without the write-paused annotation', (fixture) => fixture.edit({ writePaused: false })],
    ['before the first view arrives', (fixture) => fixture.setRolloutPause('no view')],
    ['if the rollout is not paused', (fixture) => fixture.setRolloutPause(undefined)],
    ['for a pause command', (fixture) => fixture.setRolloutPause({ reason: 'PausedByUser', startedAtMs: 1 })],
    [
      'for a hold after a terminated workflow run',
      (fixture) => fixture.setRolloutPause({ reason: 'PausedByLostRun', startedAtMs: 1 }),
    ],
    ['if the user has already set paused', (fixture) => fixture.edit({ pausedByUser: true })],
  ])('is not written %s', (_title, change) => {
    expect(change(new Fixture()).sync()).toBe('nothing');
  });

  it('is also written for a failed hook', () => {
    const fixture = new Fixture({ reason: 'PausedByStepBasedHook', startedAtMs: 1_000 });
    expect(fixture.sync()).toBe(`set ${FIRST}`);
  });

  it('is not written again after a lost response if the mark is present', () => {
    expect(new Fixture().edit({ pausedByUser: true, pausedAt: FIRST }).sync()).toBe('nothing');
  });
});

describe('paused: false set by a script', () => {
  it('lifts the pause it was written for on every observation', () => {
    const fixture = paused().edit({ pausedByUser: false });
    expect([fixture.observe(), fixture.sync(), fixture.observe()]).toEqual([
      { byUser: false, lifted: FIRST },
      'nothing',
      { byUser: false, lifted: FIRST },
    ]);
  });

  it('is detected even if paused: true was never observed', () => {
    const fixture = new Fixture().edit({ pausedAt: FIRST });
    expect(fixture.observe().lifted).toBe(FIRST);
  });

  it('is detected if the script also removed the mark', () => {
    const fixture = paused().edit({ pausedByUser: false, pausedAt: undefined });
    expect([fixture.observe().lifted, fixture.sync()]).toEqual([FIRST, 'nothing']);
  });

  it('has its mark removed when the rollout continues, so a later true belongs to the user', () => {
    const fixture = paused().edit({ pausedByUser: false });
    fixture.observe();
    expect(fixture.setRolloutPause(undefined).sync()).toBe(`forget ${FIRST}`);
    fixture.edit({ pausedByUser: true });
    expect([fixture.observe().byUser, fixture.sync()]).toEqual([true, 'nothing']);
  });

  it('attributes a later true to the user even before the mark is removed', () => {
    const fixture = paused().edit({ pausedByUser: false });
    fixture.observe();
    fixture.setRolloutPause(undefined).edit({ pausedByUser: true });
    expect([fixture.observe().byUser, fixture.sync()]).toEqual([true, `forget ${FIRST}`]);
    expect(fixture.object.pausedByUser).toBe(true);
  });

  it('does not lift the next pause, which is written and lifted separately', () => {
    const fixture = paused().edit({ pausedByUser: false }).setRolloutPause(atSecond);
    expect(fixture.observe().lifted).toBeUndefined();
    expect(fixture.sync()).toBe(`set ${SECOND}`);
    expect(fixture.edit({ pausedByUser: false }).observe().lifted).toBe(SECOND);
  });
});

describe('paused: false with the mark of a finished pause', () => {
  it.each<[string, () => Fixture]>([
    ['a known mark', () => paused().setRolloutPause(undefined)],
    ['an unknown mark', () => new Fixture().setRolloutPause(undefined).edit({ pausedAt: FIRST })],
    ['a second mark whose write got no response', () => paused().setRolloutPause(undefined).edit({ pausedAt: SECOND })],
  ])('attributes the next true to the user even if the mark is still present: %s', (_title, fixture) => {
    const lifted = fixture().edit({ pausedByUser: false });
    expect(lifted.observe()).toEqual({ byUser: false, lifted: undefined });
    lifted.edit({ pausedByUser: true });
    const { pausedAt } = lifted.object;
    expect([lifted.observe().byUser, lifted.sync()]).toEqual([true, `forget ${pausedAt}`]);
    expect([lifted.observe().byUser, lifted.object.pausedByUser]).toEqual([true, true]);
  });

  it('is detected while a revert is in flight', () => {
    const fixture = paused().setRolloutPause(undefined);
    fixture.startWrite();
    expect(fixture.edit({ pausedByUser: false }).observe().byUser).toBe(false);
    expect(fixture.edit({ pausedByUser: true }).observe().byUser).toBe(true);
  });

  it('does not overwrite the record of a current pause that the user controls', () => {
    const fixture = paused().edit({ pausedByUser: false });
    fixture.observe();
    fixture.edit({ pausedByUser: true }).observe();
    fixture.edit({ pausedByUser: false, pausedAt: SECOND });
    expect([fixture.observe().lifted, fixture.sync()]).toEqual([undefined, `forget ${SECOND}`]);
  });
});

describe('paused: true after its pause ended another way', () => {
  it('is reverted, which does not count as a resume', () => {
    const fixture = paused().setRolloutPause(undefined);
    expect(fixture.sync()).toBe(`take-back ${FIRST}`);
    expect([fixture.observe(), fixture.sync()]).toEqual([{ byUser: false, lifted: undefined }, 'nothing']);
  });

  it('is reused if the next pause follows immediately', () => {
    const fixture = paused().setRolloutPause(atSecond);
    expect(fixture.sync()).toBe(`set ${SECOND}`);
    expect(fixture.observe()).toEqual({ byUser: false, lifted: undefined });
  });

  it('is reverted if the write was applied late', () => {
    const fixture = new Fixture().setRolloutPause(undefined).edit({ pausedByUser: true, pausedAt: FIRST });
    expect(fixture.sync()).toBe(`take-back ${FIRST}`);
  });

  it('is reverted only after the next rollout sends its first view', () => {
    const fixture = paused().setRolloutPause('no view');
    expect(fixture.sync()).toBe('nothing');
    expect(fixture.setRolloutPause(undefined).sync()).toBe(`take-back ${FIRST}`);
  });

  it('is reverted if the rollout has ended', () => {
    const fixture = paused();
    fixture.state.rollout!.isOpen = false;
    expect(fixture.sync()).toBe(`take-back ${FIRST}`);
  });

  it('is reverted by a workload that lost its state', () => {
    const fixture = new Fixture().setRolloutPause(undefined).edit({ pausedByUser: true, pausedAt: 'r2/0/5' });
    expect([fixture.observe().byUser, fixture.sync()]).toEqual([false, 'take-back r2/0/5']);
  });
});

describe('user overrides', () => {
  it('disabling write-paused reverts the field without ending the pause', () => {
    const fixture = paused().edit({ writePaused: false });
    expect(fixture.sync(false)).toBe(`take-back ${FIRST}`);
    expect(fixture.observe()).toEqual({ byUser: false, lifted: undefined });
    recordPauseWritten(fixture.state, { act: 'take-back', mark: FIRST });
    expect(fixture.edit({ writePaused: true }).sync()).toBe(`set ${FIRST}`);
  });

  it.each<[string, (fixture: Fixture) => Fixture]>([
    ['disabling write-paused', (fixture) => fixture.edit({ writePaused: false })],
    ['a pause command', (fixture) => fixture.setRolloutPause({ reason: 'PausedByUser', startedAtMs: 2_000 })],
  ])('%s does not resume the rollout, even after a lost response and a stale observation', (_title, change) => {
    const fixture = change(paused());
    const old = { ...fixture.object };
    expect(fixture.sync(false)).toBe(`take-back ${FIRST}`);
    const fresh = fixture.object;
    fixture.object = old;
    expect(fixture.observe()).toEqual({ byUser: false, lifted: undefined });
    fixture.object = fresh;
    expect(fixture.setRolloutPause(atFirst).observe()).toEqual({ byUser: false, lifted: undefined });
    expect(fixture.edit({ writePaused: true }).sync()).toBe(`set ${FIRST}`);
    expect(fixture.edit({ pausedByUser: false }).observe().lifted).toBe(FIRST);
  });

  it('clearing a paused: true that predates the pause does not cause another write', () => {
    const fixture = new Fixture().edit({ pausedByUser: true });
    expect(fixture.observe()).toEqual({ byUser: true, lifted: undefined });
    expect(fixture.edit({ pausedByUser: false }).sync()).toBe('nothing');
  });

  it('a paused: true whose mark the user removed is left alone', () => {
    const fixture = paused().edit({ pausedAt: undefined });
    expect([fixture.observe().byUser, fixture.sync()]).toEqual([true, 'nothing']);
    expect(fixture.setRolloutPause(undefined).sync()).toBe('nothing');
  });
});

it('a rejected write is retried with backoff and emits one event', () => {
  const { state } = new Fixture();
  const write = { act: 'set', mark: FIRST } as const;
  const dueAfter = (ms: number) => [isPauseWriteDue(state, write, ms - 1), isPauseWriteDue(state, write, ms)];
  recordPauseWriteError(state, write, 'No', 0);
  expect(dueAfter(30_000)).toEqual([false, true]);
  recordPauseWriteError(state, write, 'No', 0);
  expect(dueAfter(60_000)).toEqual([false, true]);
  for (let tries = 0; tries < 20; tries += 1) recordPauseWriteError(state, write, 'No', 0);
  expect(dueAfter(600_000)).toEqual([false, true]);
  expect(isPauseWriteDue(state, { ...write, mark: SECOND }, 0)).toBe(true);
  expect(state.events).toEqual([{ type: 'Warning', reason: 'PauseNotWritten', message: 'No.' }]);
});
