/** Polls a Release until a version or one of its stages has an outcome, or the time is up. */

import type { ReleaseKey } from '../../../core/release/types.ts';
import type { Release } from '../../../crds/release/release.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { type Clock, type Followed, follow, SYSTEM_CLOCK, unreadableOutcome } from '../follow.ts';
import { findStaleness, readFreshness } from '../overview/freshness.ts';
import { explainWait } from '../overview/stale-outcome.ts';
import type { Staleness } from '../overview/types.ts';
import { type AwaitedVersions, readAwaitedVersions } from './awaited-versions.ts';
import { judgeRelease, type ReleaseOutcome } from './outcome.ts';
import { readRelease, requireStage } from './read.ts';

/** As a result, an outcome that is still `progressing` means that the time is up. */
export interface ReleaseObservation {
  release: Release;
  outcome: ReleaseOutcome;
  /** Members that cannot be read may already wait for another version. */
  isUnverified?: boolean;
}

export interface ReleaseGoal {
  /** Defaults to `spec.version`, or to the version for which members already wait. */
  version?: string;
  /** Defaults to all stages. */
  stage?: string;
}

export interface ReleaseFollowPorts extends Clock {
  read(): Promise<Release>;
  readAwaited(release: Release): Promise<AwaitedVersions>;
  onProgress(outcome: ReleaseOutcome): void;
}

type Judge = (release: Release) => Promise<ReleaseObservation>;

const SETTLE_MS = 3_000;
/** A member may leave 5 s between a command and its next status write, and the Release reads that status. */
const MEMBER_SETTLE_MS = 8_000;

export function waitForRelease(
  client: KubernetesClient,
  key: ReleaseKey,
  { timeoutMs, onProgress, ...goal }: ReleaseGoal & { timeoutMs: number; onProgress: ReleaseFollowPorts['onProgress'] },
): Promise<ReleaseObservation> {
  let stale: Staleness | undefined;
  const ports: ReleaseFollowPorts = {
    async read() {
      const [release, freshness] = await Promise.all([readRelease(client, key), readFreshness(client)]);
      stale = findStaleness(freshness, release);
      return release;
    },
    readAwaited: (release) => readAwaitedVersions(client, release),
    // A version that has passed its stages has done so for good, so only a wait is affected.
    onProgress: (outcome) => onProgress(explainWait(outcome, stale)),
    ...SYSTEM_CLOCK,
  };
  return followRelease(ports, timeoutMs, goal);
}

export function followRelease(
  ports: ReleaseFollowPorts,
  timeoutMs: number,
  { version, stage }: ReleaseGoal = {},
): Promise<ReleaseObservation> {
  const judge = version === undefined ? trackLatestVersion(ports, stage) : trackVersion(ports, version, stage);
  const followed: Followed<ReleaseObservation> = {
    read: async () => await judge(await ports.read()),
    whenUnreadable: ({ release }, problem) => ({ release, outcome: { ...unreadableOutcome(problem), actions: [] } }),
    onProgress: ({ outcome }) => ports.onProgress(outcome),
    settleMs,
  };
  return follow(followed, timeoutMs, ports);
}

function trackLatestVersion(ports: ReleaseFollowPorts, stage: string | undefined): Judge {
  /** Undefined while there is no release under way that a new version could supersede. */
  let running: string | undefined;
  let expected: string[] | undefined;
  return async (release) => {
    const { spec, status } = release;
    if (running !== undefined && running !== spec.version && !expected?.includes(spec.version))
      return { release, outcome: superseded(running, release) };
    const outcome = judgeGoal(release, stage);
    if (outcome.state !== 'completed') {
      expected ??= (await ports.readAwaited(release)).versions;
      running = status?.version === spec.version && status.completionTime !== undefined ? undefined : spec.version;
      return { release, outcome };
    }
    const { versions, isPartial } = await ports.readAwaited(release);
    if (versions.length === 0) return { release, outcome, isUnverified: isPartial && running === undefined };
    running = undefined;
    return {
      release,
      outcome: awaiting(`Members wait for version ${versions.join(', ')}, but the Release has ${spec.version}`),
    };
  };
}

/** A revert uses a version again, so that version's earlier success does not count. */
function trackVersion(ports: ReleaseFollowPorts, version: string, stage: string | undefined): Judge {
  const success = `Version ${version} has passed all stages`;
  let hasStarted = false;
  let wasObserved = false;
  let isExpected = false;
  const judge = async (release: Release): Promise<ReleaseOutcome> => {
    if (release.spec.version === version) {
      hasStarted = true;
      wasObserved ||= release.status?.version === version;
      const outcome = judgeGoal(release, stage);
      return awaitsNextVersion(release, outcome) ? passed(outcome, success) : outcome;
    }
    const hasCompleted = hasCompletedBefore(release, version);
    if (wasObserved && hasCompleted) return passed({}, success);
    if (hasStarted) return superseded(version, release);
    const wait = `Waiting for the Release to get version ${version}: it has ${release.spec.version}`;
    if (hasCompleted) return awaiting(`${wait}, and the earlier release of ${version} does not count`);
    if (hasCompleted === undefined) return awaiting(wait);
    // Members that a superseded version never reached also wait for it, so the Release must have gone past them.
    isExpected ||=
      release.status?.completionTime !== undefined && (await ports.readAwaited(release)).versions.includes(version);
    return isExpected ? awaiting(wait) : superseded(version, release);
  };
  return async (release) => ({ release, outcome: await judge(release) });
}

/** Undefined if the Release has not had this version. */
function hasCompletedBefore({ status = {} }: Release, version: string): boolean | undefined {
  if (status.version === version) return status.completionTime !== undefined;
  const past = status.history?.findLast((each) => each.version === version);
  return past && past.outcome === 'Completed';
}

const awaitsNextVersion = ({ status }: Release, { reason }: ReleaseOutcome): boolean =>
  reason === 'VersionMismatch' && status?.completionTime !== undefined;

function judgeGoal(release: Release, stage: string | undefined): ReleaseOutcome {
  const outcome = judgeRelease(release);
  if (stage === undefined) return outcome;
  const { phase, untested } = release.status?.stages?.[requireStage(release, stage)] ?? {};
  // With these, the members no longer have the templates that the stage has checked.
  const isOutdated =
    ['MemberReverted', 'NewVersionNeeded'].includes(outcome.reason) || awaitsNextVersion(release, outcome);
  if (outcome.counts === undefined || phase !== 'Passed' || isOutdated) return outcome;
  return passed(outcome, `Version ${release.spec.version} has passed stage ${stage}${untested ? ', untested' : ''}`);
}

function settleMs({ release, outcome, isUnverified }: ReleaseObservation): number {
  if (outcome.state === 'completed') return isUnverified ? MEMBER_SETTLE_MS : 0;
  if (outcome.reason === 'Superseded') return 0;
  const isAboutMembers = ['MembersFailed', 'MemberReverted', 'PausedByMember'].includes(outcome.reason);
  return isAboutMembers || release.status?.phase === 'Blocked' ? MEMBER_SETTLE_MS : SETTLE_MS;
}

const passed = ({ counts }: Pick<ReleaseOutcome, 'counts'>, message: string): ReleaseOutcome => ({
  state: 'completed',
  reason: 'StagePassed',
  message,
  counts,
  actions: [],
});

const awaiting = (message: string): ReleaseOutcome => ({
  state: 'progressing',
  reason: 'VersionMismatch',
  message,
  actions: [],
});

const superseded = (version: string, { spec }: Release): ReleaseOutcome => ({
  state: 'failed',
  reason: 'Superseded',
  message: `spec.version was changed to ${spec.version} before ${version} completed`,
  actions: [],
});
