/** Translates between the pulls in a PlayerGuard's status and a pull job. core/guards/pulls.ts decides what they are. */
import type { GuardPull, PlayerGuard } from '../../crds/player-guard.ts';
import { fnv32 } from '../util/hash.ts';
import { parseObject } from '../util/plain-json.ts';
import { summarizePulls } from './progress.ts';
import { pullFieldsOf } from './pull-pod.ts';
import { mergeFailures, repeatsAtMs } from './repeats.ts';
import { DEFAULT_SETTINGS } from './settings.ts';
import type { PullJob, PullProgress } from './types.ts';

interface GuardJob {
  job: PullJob;
  progress: PullProgress;
  /** The guard with this progress. */
  toGuard(next: PullProgress): PlayerGuard;
}

/** The jobs of a guard run one at a time. Undefined if none has anything to do. */
export function findGuardJob(guard: PlayerGuard, nowMs: number): GuardJob | undefined {
  const jobs = (guard.status?.pulls ?? []).map((pull) => toJob(guard, pull, nowMs));
  const due = jobs.filter(({ job, progress }) => summarizePulls(job, progress).phase === 'Pulling');
  return due.find(({ progress }) => progress.active.length > 0) ?? due[0];
}

/** A failure stays in the status until its node has the images, so that a repeated pull lets no server stop. */
function toJob(guard: PlayerGuard, pull: GuardPull, nowMs: number): GuardJob {
  const { apiVersion, kind, metadata, status } = guard;
  const { id, images, podSpec, user, nodes, loaded = [], active = [], refused } = pull;
  const failed = (pull.failed ?? []).filter(({ node }) => nodes.includes(node));
  const recent = failed.filter((each) => nowMs < repeatsAtMs(each));
  return {
    job: {
      ...{ ...DEFAULT_SETTINGS, images, user, nodes, number: fnv32(id) },
      podSpec: pullFieldsOf(parseObject(podSpec) ?? {}),
      owner: { apiVersion, kind, name: metadata.name, uid: metadata.uid ?? '' },
      onFailure: 'continue',
      // A refused node is not tried again, so one that has failed must fail again.
      onRefusal: active.some(({ node }) => failed.some((f) => f.node === node)) ? undefined : 'continue',
    },
    progress: { loaded, active, refused, failed: recent },
    toGuard(next) {
      const failures = mergeFailures(failed, next, nowMs);
      const pulls = status?.pulls?.map((each) => (each === pull ? { ...pull, ...next, failed: failures } : each));
      return { ...guard, status: { ...status, pulls } };
    },
  };
}
