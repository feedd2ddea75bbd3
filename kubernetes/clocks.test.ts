import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { createClocks, createProcessClocks } from './clocks.ts';

const START_MS = Date.parse('2026-01-01T00:00:00Z');
const HOURS = 7_200_000;

/** A process whose node is wrong by `nodeErrorMs`. Each function of errors compares with the true time. */
function aProcess(nodeErrorMs = 0) {
  let elapsedMs = 0;
  const trueMs = (): number => START_MS + elapsedMs;
  const clocks = createClocks(
    () => trueMs() + self.nodeErrorMs,
    () => elapsedMs,
  );
  const self = {
    nodeErrorMs,
    error: () => clocks.serverMs() - trueMs(),
    earliestError: () => clocks.earliestMs() - trueMs(),
    wait(ms: number) {
      elapsedMs += ms;
    },
    /** A response of an API server that is wrong by `errorMs`. */
    respond(errorMs = 0, tookMs = 0) {
      const dateMs = Math.floor((trueMs() + errorMs) / 1_000) * 1_000;
      elapsedMs += tookMs;
      clocks.onServerTime(dateMs, tookMs);
    },
    /** These servers take turns for five minutes. Returns the errors that the clock has shown. */
    run(...errorsMs: number[]): number[] {
      const seen = Array.from({ length: 150 }, (_, index) => {
        self.wait(2_000);
        self.respond(errorsMs[index % errorsMs.length]);
        return self.error();
      });
      return [...new Set(seen)];
    },
  };
  return self;
}

describe.each([HOURS, -HOURS])('with an error of %i ms', (errorMs) => {
  test("the first response corrects the node's clock", () => {
    const process = aProcess(errorMs);
    process.respond();
    expect(process.error()).toBe(0);
    expect(process.run(0)).toEqual([0]);
  });

  test("a jump of the node's clock has no effect, even before the next response", () => {
    const process = aProcess();
    process.respond();
    process.nodeErrorMs = errorMs;
    expect(process.error()).toBe(0);
    expect(process.run(0)).toEqual([0]);
    process.nodeErrorMs = 0;
    expect(process.error()).toBe(0);
  });

  test("a jump of an API server's clock has no effect", () => {
    const process = aProcess();
    process.respond();
    expect([process.run(errorMs, 0), process.run(errorMs)]).toEqual([[0], [0]]);
  });

  test('a start with a wrong API server lasts only until that is corrected', () => {
    const process = aProcess();
    process.respond(errorMs);
    expect(process.run(0).at(-1)).toBe(0);
  });

  test('the clock follows if the node and the API server both jump', () => {
    const process = aProcess();
    process.respond();
    process.nodeErrorMs = errorMs;
    expect(process.run(errorMs).at(-1)).toBe(errorMs);
  });

  test('the end of a wait needs the node and the latest response', () => {
    const [wrongNode, wrongFromStart, wrongLater] = [aProcess(errorMs), aProcess(), aProcess()];
    wrongNode.respond();
    wrongFromStart.respond(errorMs);
    wrongLater.respond();
    wrongLater.respond(errorMs);
    for (const each of [wrongNode, wrongFromStart, wrongLater]) expect(each.earliestError()).toBe(Math.min(0, errorMs));
  });
});

test('a node that jumps ahead with its own API server is outvoted by the other API servers', () => {
  const process = aProcess();
  process.respond();
  process.nodeErrorMs = HOURS;
  expect(process.run(HOURS, HOURS, 0)).toEqual([0]);
});

test('a start with the one API server that is ahead ends at the first response of another', () => {
  const process = aProcess();
  process.respond(HOURS);
  expect(process.run(0, HOURS)).toEqual([0]);
});

test("a node's clock that is right keeps its milliseconds", () => {
  const process = aProcess();
  process.wait(700);
  process.respond();
  expect(process.error()).toBe(0);
});

test('neither whole seconds nor a slow response set the clock back, and later responses make it more precise', () => {
  const process = aProcess(-HOURS);
  process.respond(0, 9_000);
  const errors = [300, 500, 200, 900].map((ms) => {
    process.wait(ms);
    process.respond();
    return process.error();
  });
  process.respond(0, 9_000);
  expect([...errors, process.error()]).toEqual([-300, -300, 0, 0, 0]);
});

test("the clock follows an API server's drift", () => {
  const process = aProcess(HOURS);
  for (let driftMs = 0; driftMs <= 60_000; driftMs += 1_000) process.respond(driftMs);
  expect(process.error()).toBe(60_000);
});

test('a header that is no date is ignored', () => {
  const clocks = createClocks(() => START_MS);
  clocks.onServerTime(Number.NaN);
  expect([clocks.serverMs(), clocks.earliestMs()]).toEqual([START_MS, START_MS]);
});

test('the log names a difference every ten minutes', () => {
  vi.useFakeTimers({ now: START_MS, toFake: ['Date', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const warn = vi.fn();
  const clocks = createProcessClocks({ warn });
  clocks.onServerTime(Date.now());
  expect(warn).not.toHaveBeenCalled();
  for (let minute = 0; minute < 15; minute += 1) {
    clocks.onServerTime(Date.now() - HOURS);
    vi.advanceTimersByTime(60_000);
  }
  expect(warn.mock.calls.map(([fields]) => fields)).toEqual([{ nodeAheadSeconds: 7_200 }, { nodeAheadSeconds: 7_200 }]);
});
