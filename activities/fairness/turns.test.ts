import { beforeEach, describe, expect, test, vi } from 'vitest';
import { TurnsFixture } from '../../test/support/fixtures/turns.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { ADJUST_MS, INITIAL_WINDOW, MAX_EDIT_WAIT_MS, TURN_TIMEOUT_MS } from './edit-turns.ts';
import { ACTIVE_MS, COUNTED_MS, FEW_OBJECTS, SLOW_FOR_MS, SLOW_REQUEST_MS } from './load.ts';
import { MAX_POLL_WAIT_MS } from './poll-turns.ts';
import { TICK_MS } from './waiting-line.ts';

useTestClock('manual');

const CANARY = 'gamedeployment/team-b/canary';
const advance = (ms: number) => vi.advanceTimersByTimeAsync(ms);

let fixture: TurnsFixture;
let stopped: AbortController;
/** The names of those that have gone ahead, in order. */
let started: string[];

beforeEach(() => {
  fixture = new TurnsFixture();
  stopped = new AbortController();
  started = [];
});

describe('beside 500 hooks of team-a', () => {
  async function poll(namespace: string, count: number): Promise<void> {
    for (let index = 0; index < count; index++) {
      const id = `hookrun/${namespace}/slow-${index}`;
      void fixture.turns.polls.waitFor(id, stopped.signal).then(() => started.push(id));
    }
    await advance(0);
  }

  beforeEach(async () => {
    fixture.utilization = 0.7;
    await poll('team-a', 500);
    started = [];
  });

  test("team-b's hook goes first, and the others follow in order once the event loop has room", async () => {
    fixture.turns.load.noteWork(CANARY);
    await poll('team-a', 500);
    await poll('team-b', 1);
    await advance(1_000);
    expect(started).toEqual(['hookrun/team-b/slow-0']);
    fixture.utilization = 0.2;
    await advance(1_000);
    expect(started.length).toBeLessThan(100);
    await advance(4_000);
    expect(started.slice(1)).toEqual(Array.from({ length: 500 }, (_, index) => `hookrun/team-a/slow-${index}`));
    expect(vi.getTimerCount()).toBe(0);
  });

  test('a lost pod goes before the polls of its own namespace too', async () => {
    fixture.turns.load.notePodChange();
    await poll('team-a', 500);
    await advance(ACTIVE_MS - TICK_MS);
    expect(started).toEqual([]);
    await advance(4_000);
    expect(started).toHaveLength(500);
  });

  test('polls wait near saturation without another team, but only if teams share the cluster', async () => {
    fixture.utilization = 1;
    await advance(1_000);
    await poll('team-a', 1);
    expect(started).toEqual([]);
    fixture.isShared = false;
    await advance(2 * TICK_MS);
    expect(started).toHaveLength(1);
  });

  test('no poll starves', async () => {
    fixture.turns.load.noteWork(CANARY);
    setInterval(() => fixture.turns.load.noteWork(CANARY), 1_000);
    await poll('team-a', 500);
    await advance(MAX_POLL_WAIT_MS);
    expect(started).toHaveLength(500);
  });

  test('a canceled attempt stops waiting', async () => {
    fixture.turns.load.noteWork(CANARY);
    await poll('team-a', 1);
    stopped.abort();
    await advance(0);
    expect([started.length, vi.getTimerCount()]).toEqual([1, 0]);
  });

  test.each([
    ['nobody else has work', () => undefined],
    ['another namespace only polls', () => poll('team-b', 1)],
    ['another namespace is about as large', () => fixture.enlarge('team-b', 200)],
    [
      'the event loop has room',
      async () => {
        fixture.utilization = 0.4;
        await advance(1_000);
        fixture.turns.load.noteWork(CANARY);
      },
    ],
  ])('no poll waits if %s', async (_, arrange) => {
    await arrange();
    started = [];
    await poll('team-a', 500);
    expect(started).toHaveLength(500);
  });

  test('a namespace at rest is forgotten', async () => {
    await advance(COUNTED_MS);
    fixture.turns.load.noteWork(CANARY);
    expect(fixture.turns.load.size).toBe(1);
  });
});

describe('in a storm of edits of team-a', () => {
  let done: Set<string>;
  let urgent: Set<string>;

  async function edit(namespace: string, ...names: string[]): Promise<void> {
    const { edits } = fixture.turns;
    for (const name of names) {
      const workflowId = `gamedeployment/${namespace}/${name}`;
      const each = { workflowId, isDone: () => done.has(name), isUrgent: () => urgent.has(name) };
      if (edits.tryTake(each)) started.push(name);
      else void edits.waitFor(each, stopped.signal).then(() => started.push(name));
    }
    await advance(0);
  }

  const STORM = Array.from({ length: 50 }, (_, index) => `w${index}`);

  /** Ends all turns, and returns how many edits then start. */
  async function finishAll(): Promise<number> {
    const before = started.length;
    done = new Set(started);
    await advance(TICK_MS);
    return started.length - before;
  }

  beforeEach(() => {
    done = new Set();
    urgent = new Set();
    fixture.enlarge('team-a');
  });

  test('team-b goes at once, and team-a in order', async () => {
    await edit('team-a', ...STORM);
    await edit('team-b', 'canary');
    await finishAll();
    expect(started).toEqual([...STORM.slice(0, 4), 'canary', ...STORM.slice(4, 8)]);
  });

  test('the window shrinks to one while the event loop is crowded, and grows while it has room', async () => {
    await edit('team-a', ...STORM);
    await advance(3 * ADJUST_MS);
    expect([await finishAll(), await finishAll()]).toEqual([1, 1]);
    fixture.utilization = 0.2;
    await advance(8 * ADJUST_MS);
    expect(await finishAll()).toBeGreaterThan(2 * INITIAL_WINDOW);
  });

  test('a load that leaves room for team-a alone does not once team-b has work', async () => {
    fixture.utilization = 0.6;
    await advance(1_000);
    const pressure = () => fixture.turns.load.pressureOn('team-a', 'edit');
    expect(pressure()).toBe('room');
    fixture.turns.load.noteWork(`${CANARY}/rollout`);
    expect(pressure()).toBe('crowded');
  });

  test('a slow Temporal counts like a busy event loop', async () => {
    fixture.utilization = 0;
    await advance(1_000);
    const { load } = fixture.turns;
    load.noteTemporalRequest(SLOW_REQUEST_MS - 1);
    expect(load.pressureOn('team-a', 'edit')).toBe('room');
    load.noteTemporalRequest(SLOW_REQUEST_MS);
    expect(load.pressureOn('team-a', 'edit')).toBe('crowded');
    await advance(SLOW_FOR_MS);
    expect(load.pressureOn('team-a', 'edit')).toBe('room');
  });

  test('an urgent edit overtakes the others, also after it has begun to wait', async () => {
    urgent.add('w40');
    await edit('team-a', ...STORM);
    expect(fixture.turns.edits.isWaiting('gamedeployment/team-a/w30')).toBe(true);
    urgent.add('w30');
    await advance(TICK_MS);
    expect(started.slice(INITIAL_WINDOW)).toEqual(['w40', 'w30']);
    expect(fixture.turns.edits.isWaiting('gamedeployment/team-a/w30')).toBe(false);
  });

  test('a workload keeps its turn for a further edit', async () => {
    await edit('team-a', ...STORM);
    await edit('team-a', 'w0');
    expect(started.slice(INITIAL_WINDOW)).toEqual(['w0']);
  });

  test('a workload that writes no status loses its turn, and no edit starves', async () => {
    await edit('team-a', ...STORM);
    await advance(TURN_TIMEOUT_MS);
    expect(started).toHaveLength(INITIAL_WINDOW + 1);
    await advance(MAX_EDIT_WAIT_MS - TURN_TIMEOUT_MS);
    expect(started).toEqual(STORM);
  });

  test('nothing waits in a cluster of one team, or in a small namespace', async () => {
    await edit('team-c', ...STORM.slice(0, FEW_OBJECTS));
    expect(started).toHaveLength(FEW_OBJECTS);
    fixture = new TurnsFixture();
    fixture.isShared = false;
    await edit('team-a', ...STORM);
    expect(started).toHaveLength(FEW_OBJECTS + STORM.length);
  });
});
