/** Polls a Release until its version has an outcome, or the time is up. */
import { setTimeout as delay } from 'node:timers/promises';
import { formatErrorLine } from '../../core/errors.ts';
import { NOT_OBSERVED } from '../../core/outcome/outcome.ts';
import type { ReleaseKey } from '../../core/release/types.ts';
import type { Release } from '../../crds/release/release.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { isApiServerOutage } from '../../kubernetes/errors.ts';
import { judgeRelease, type ReleaseOutcome } from './outcome.ts';
import { readRelease } from './read.ts';

/** As a result, an outcome that is still `progressing` means that the time is up. */
export interface ReleaseObservation {
  release: Release;
  outcome: ReleaseOutcome;
}

export interface ReleaseFollowPorts {
  read(): Promise<Release>;
  onProgress(outcome: ReleaseOutcome): void;
  sleep(ms: number): Promise<void>;
  monotonicMs(): number;
}

const POLL_INTERVAL_MS = 500;
const SETTLE_MS = 3_000;
/** A member may leave 5 s between a command and its next status write, and the Release reads that status. */
const MEMBER_SETTLE_MS = 8_000;

export function waitForRelease(
  client: KubernetesClient,
  key: ReleaseKey,
  { timeoutMs, onProgress }: { timeoutMs: number; onProgress: ReleaseFollowPorts['onProgress'] },
): Promise<ReleaseObservation> {
  const ports: ReleaseFollowPorts = {
    read: () => readRelease(client, key),
    onProgress,
    sleep: (ms) => delay(ms),
    monotonicMs: () => performance.now(),
  };
  return followRelease(ports, timeoutMs);
}

/**
 * A signal, or a fix to a member, does not change the generation of the Release. Its status may still show the pause or
 * failure that has just been ended, so such an outcome counts only once it has lasted.
 * @throws if the first read fails, or a later one fails for another reason than an outage.
 */
export async function followRelease(ports: ReleaseFollowPorts, timeoutMs: number): Promise<ReleaseObservation> {
  const deadlineMs = ports.monotonicMs() + timeoutMs;
  let last = await observe(ports);
  const { version } = last.release.spec;
  let suspect: { reason: string; sinceMs: number } | undefined;
  for (; ; last = await observeAgain(ports, last)) {
    const { release, outcome } = last;
    if (release.spec.version !== version) return { release, outcome: superseded(version, release) };
    if (outcome.state === 'completed') return last;
    if (outcome.state === 'progressing') {
      suspect = undefined;
      ports.onProgress(outcome);
    } else {
      if (suspect?.reason !== outcome.reason) suspect = { reason: outcome.reason, sinceMs: ports.monotonicMs() };
      if (ports.monotonicMs() >= suspect.sinceMs + settleMs(last)) return last;
    }
    const leftMs = deadlineMs - ports.monotonicMs();
    if (leftMs <= 0) return last;
    await ports.sleep(Math.min(POLL_INTERVAL_MS, leftMs));
  }
}

const settleMs = ({ release, outcome }: ReleaseObservation): number =>
  outcome.reason === 'MembersFailed' || release.status?.phase === 'Blocked' ? MEMBER_SETTLE_MS : SETTLE_MS;

const superseded = (version: string, { spec }: Release): ReleaseOutcome => ({
  state: 'failed',
  reason: 'Superseded',
  message: `spec.version was changed to ${spec.version} before ${version} completed`,
  actions: [],
});

async function observe(ports: ReleaseFollowPorts): Promise<ReleaseObservation> {
  const release = await ports.read();
  return { release, outcome: judgeRelease(release) };
}

async function observeAgain(ports: ReleaseFollowPorts, { release }: ReleaseObservation): Promise<ReleaseObservation> {
  try {
    return await observe(ports);
  } catch (error) {
    if (!isApiServerOutage(error)) throw error;
    const message = `The status cannot be read: ${formatErrorLine(error)}`;
    return { release, outcome: { ...NOT_OBSERVED, message, actions: [] } };
  }
}
