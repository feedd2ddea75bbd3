/** The clocks of the admission server. Its node's may be wrong, and that must not end a wait or prolong a hook's result. */

export interface Clocks {
  /** For intervals within this process. */
  monotonicMs: () => number;
  /** The API server's time. For the age of a result, and for times that others will read. */
  serverMs: () => number;
  /** For the end of a wait, which both this node and the API server must have reached. */
  earliestMs: () => number;
  /** Takes the Date header of a response. */
  onServerTime: (ms: number) => void;
}

/** The Date header has whole seconds and arrives late, so a clock that is this close to it is the better one. */
const TOLERANCE_MS = 3_000;

export function createClocks(nodeMs: () => number, monotonicMs: () => number = () => performance.now()): Clocks {
  let serverOffsetMs: number | undefined;
  const serverMs = (): number => {
    const ownMs = nodeMs();
    const estimateMs = serverOffsetMs === undefined ? ownMs : Math.round(monotonicMs() + serverOffsetMs);
    return Math.abs(ownMs - estimateMs) <= TOLERANCE_MS ? ownMs : estimateMs;
  };
  return {
    monotonicMs,
    serverMs,
    earliestMs: () => Math.min(nodeMs(), serverMs()),
    onServerTime(ms) {
      if (!Number.isNaN(ms)) serverOffsetMs = ms - monotonicMs();
    },
  };
}
