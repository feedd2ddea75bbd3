/** Polls a Release until its version has an outcome, or the time is up. */

import type { ReleaseKey } from '../../core/release/types.ts';
import type { Release } from '../../crds/release/release.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { type Clock, type Followed, follow, SYSTEM_CLOCK, unreadableOutcome } from '../follow.ts';
import { judgeRelease, type ReleaseOutcome } from './outcome.ts';
import { readRelease } from './read.ts';

/** As a result, an outcome that is still `progressing` means that the time is up. */
export interface ReleaseObservation {
  release: Release;
  outcome: ReleaseOutcome;
}

export interface ReleaseFollowPorts extends Clock {
  read(): Promise<Release>;
  onProgress(outcome: ReleaseOutcome): void;
}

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
    ...SYSTEM_CLOCK,
  };
  return followRelease(ports, timeoutMs);
}

export function followRelease(ports: ReleaseFollowPorts, timeoutMs: number): Promise<ReleaseObservation> {
  let version: string | undefined;
  const followed: Followed<ReleaseObservation> = {
    async read() {
      const release = await ports.read();
      version ??= release.spec.version;
      return {
        release,
        outcome: release.spec.version === version ? judgeRelease(release) : superseded(version, release),
      };
    },
    whenUnreadable: ({ release }, problem) => ({ release, outcome: { ...unreadableOutcome(problem), actions: [] } }),
    onProgress: ({ outcome }) => ports.onProgress(outcome),
    settleMs,
  };
  return follow(followed, timeoutMs, ports);
}

function settleMs({ release, outcome }: ReleaseObservation): number {
  if (outcome.reason === 'Superseded') return 0;
  return outcome.reason === 'MembersFailed' || release.status?.phase === 'Blocked' ? MEMBER_SETTLE_MS : SETTLE_MS;
}

const superseded = (version: string, { spec }: Release): ReleaseOutcome => ({
  state: 'failed',
  reason: 'Superseded',
  message: `spec.version was changed to ${spec.version} before ${version} completed`,
  actions: [],
});
