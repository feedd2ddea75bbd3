/**
 * The one clock of a process. It takes its time from the API server, which dates the objects that Holdfast compares it with,
 * and then runs on the monotonic clock. So a jump of this node's clock does not move it, and neither does a jump of an API
 * server's. It jumps only if both do, as after a suspend.
 */

export interface Clocks {
  /** For intervals within this process. */
  monotonicMs: () => number;
  /** The API server's time, or the node's until the first response. For every time that is stored, or compared with a stored one. */
  serverMs: () => number;
  /** For the end of a wait, which this node and the latest response must also have reached. */
  earliestMs: () => number;
  /** How far this node is ahead of the latest response. 0 if they agree. */
  nodeAheadSeconds: () => number;
  /** Takes the Date header of a response that has just arrived, and the time since its request was sent. */
  onServerTime: (dateMs: number, tookMs?: number) => void;
}

/** What to add to the monotonic clock for the API server's time. A Date header has whole seconds, and arrives late. */
interface Offset {
  min: number;
  max: number;
}

/** Clocks that are this close agree. */
const TOLERANCE_MS = 3_000;
/**
 * This node may run one of several API servers, and then the two share a wrong clock. So a jump ahead also waits until no
 * response has confirmed the old time for this long.
 */
const CONFIRMED_MS = 30_000;
const WARNING_INTERVAL_MS = 600_000;

const agree = (a: Offset, b: Offset): boolean => a.min <= b.max + TOLERANCE_MS && b.min <= a.max + TOLERANCE_MS;
const clamp = (ms: number, { min, max }: Offset): number => Math.min(Math.max(ms, min), max);

export function createClocks(nodeMs: () => number, monotonicMs: () => number = () => performance.now()): Clocks {
  let accepted: Offset | undefined;
  let latest: Offset | undefined;
  let confirmedAtMs = Number.NEGATIVE_INFINITY;
  const agreesWithNode = (offset: Offset): boolean => {
    const ms = nodeMs() - monotonicMs();
    return agree(offset, { min: ms, max: ms });
  };
  // A node's clock that is right is more precise than the header.
  const read = (offset: Offset | undefined): number =>
    offset === undefined || agreesWithNode(offset) ? nodeMs() : Math.round(monotonicMs() + offset.min);
  return {
    monotonicMs,
    serverMs: () => read(accepted),
    earliestMs: () => Math.min(nodeMs(), read(accepted), read(latest)),
    nodeAheadSeconds: () => (latest && !agreesWithNode(latest) ? Math.round((nodeMs() - read(latest)) / 1_000) : 0),
    onServerTime(dateMs, tookMs = 0) {
      if (Number.isNaN(dateMs)) return;
      const atMs = monotonicMs();
      latest = { min: dateMs - atMs, max: dateMs - atMs + tookMs + 1_000 };
      accepted ??= latest;
      const mayJump = agreesWithNode(latest) && (latest.min < accepted.min || atMs - confirmedAtMs >= CONFIRMED_MS);
      if (!agree(accepted, latest) && !mayJump) return;
      // The least change that fits the response, so a slow one does not set the clock back.
      accepted = agree(accepted, latest)
        ? { min: clamp(accepted.min, latest), max: clamp(accepted.max, latest) }
        : latest;
      confirmedAtMs = atMs;
    },
  };
}

/** Give `onServerTime` to each client of the process's own cluster. */
export function createProcessClocks(log: { warn(fields: object, message: string): void }): Clocks {
  const clocks = createClocks(Date.now);
  let warnedAtMs = Number.NEGATIVE_INFINITY;
  return {
    ...clocks,
    onServerTime(dateMs, tookMs) {
      clocks.onServerTime(dateMs, tookMs);
      const nodeAheadSeconds = clocks.nodeAheadSeconds();
      if (nodeAheadSeconds === 0 || clocks.monotonicMs() - warnedAtMs < WARNING_INTERVAL_MS) return;
      warnedAtMs = clocks.monotonicMs();
      log.warn({ nodeAheadSeconds }, 'the clocks of this node and the API server differ');
    },
  };
}
