/**
 * The state of a Deployment's open rollout, stored as JSON in the condition `RolloutState`. See
 * docs/adr/0029-deployment-state-in-a-condition.md.
 */
import type { TrafficSettings } from '../../crds/canary-annotation.ts';
import type { Deployment, DeploymentCondition } from '../../crds/deployment.ts';
import type { Allowance, RolloutView } from '../rollout/types.ts';
import { canonicalJson } from '../util/canonical-json.ts';
import { findCondition } from '../util/conditions.ts';
import { isFields, parseObject } from '../util/plain-json.ts';
import { conditionsOf, withCondition } from './conditions.ts';

export const RECORD_CONDITION = 'RolloutState';

/** What the rollout workflow sent last. */
export interface StoredAllowance {
  number: number;
  sequence: number;
  allowance: Allowance;
  view: RolloutView;
}

/** The state of a rollout's Services and routes. It passes on to the next rollout, if that begins before they are at rest. */
export interface TrafficRecord {
  settings: TrafficSettings;
  /** The percentage that the canary Service is to get. */
  weight: number;
  /** What a step has granted, and for how many pods. `weight` is lower while most of them are gone. */
  grant?: { weight: number; pods: number };
  /** A digest of the selectors and routes, and when it was first seen. */
  seen: string;
  sinceMs: number;
  /** The hashes that the two Services select, and when they, `weight` or `isServing` last changed. */
  pins: string;
  movedAtMs: number;
  /** How often in a row `seen` has changed since then, without time to settle. */
  restarts?: number;
  /** The rules in which the user gives the canary Service everything. See traffic/fixed-rules.ts. */
  fixed?: string[];
  /** The names of the further Services and of the budgets that have been narrowed. */
  others?: string[];
  budgets?: string[];
  /** Weight 0 has settled, and no other has been granted since. */
  isDrained?: true;
  /** The routes have had `weight`, so any other is somebody's reset. */
  isApplied?: true;
  /** The canary has an available pod behind a usable Service and route. */
  isServing?: true;
  /** That has stopped being so, and the workflow has not been told yet. */
  isInterrupted?: true;
}

/** Field names must not change. Revisions are ReplicaSet names. */
export interface RolloutRecord {
  /** The stable revision. Equal to `to` if there is nothing to keep or to return to, so that the steps are skipped. */
  from: string;
  to: string;
  rolledBack: boolean;
  /** Identifies the steps, pause and resume annotation that the workflow has. */
  spec: string;
  /** The rollout was aborted before a restore dropped the status. Removed once the workflow has started. */
  startsAborted?: true;
  /** For a member of a Release: the previous rollout was aborted, and its pods may still be returning. */
  followsAbort?: true;
  /** See core/rollout/approval.ts. */
  followsUnapproved?: true;
  /** For a member that returns to its stable revision: another ReplicaSet had pods when the return began. */
  hasPodsToReturn?: true;
  /** The rollout is aborted, and no ReplicaSet is left to return to. */
  lacksStable?: true;
  /** Absent until the workflow has started. */
  last?: StoredAllowance;
  /** The sequence number for which `reached` was sent. */
  reached?: number;
  traffic?: TrafficRecord;
}

/** A malformed record counts as none. */
export function readRecord(deployment: Deployment): RolloutRecord | undefined {
  const record = parseObject(findCondition(conditionsOf(deployment), RECORD_CONDITION)?.message);
  if (typeof record?.from !== 'string' || typeof record.to !== 'string') return undefined;
  const { last } = record;
  const isValid = last === undefined || (isFields(last) && isFields(last.allowance) && isFields(last.view));
  return isValid ? (record as unknown as RolloutRecord) : undefined;
}

export function withRecord(
  conditions: DeploymentCondition[],
  record: RolloutRecord | undefined,
  nowMs: number,
): DeploymentCondition[] {
  const reason = record?.last?.view.phase ?? 'Progressing';
  const condition = record && ({ status: 'True', reason, message: canonicalJson(record) } as const);
  return withCondition(conditions, RECORD_CONDITION, condition, nowMs);
}

export const isAborted = (record: RolloutRecord | undefined): boolean =>
  record?.startsAborted ?? record?.last?.view.phase === 'Aborted';

/** The planner removes such a record once it has labeled the ReplicaSets, and has handed over any traffic. */
export const isCompleted = (record: RolloutRecord | undefined): boolean => record?.last?.view.phase === 'Completed';

/** Returns `record` itself if the allowance is for another rollout or out of date. */
export function applyAllowance(
  record: RolloutRecord | undefined,
  to: string,
  incoming: StoredAllowance,
): RolloutRecord | undefined {
  if (record?.to !== to) return record;
  const { number = 0, sequence = 0 } = record.last ?? {};
  if (incoming.number < number || (incoming.number === number && incoming.sequence <= sequence)) return record;
  return { ...record, last: incoming, startsAborted: undefined };
}

/** The ImageLoader of a prewarm that has failed. It is named after the new ReplicaSet. */
export function failedLoaderName(deployment: Deployment | undefined): string | undefined {
  const isFailed = deployment?.status?.conditions?.some(({ reason }) => reason === 'PrewarmFailed');
  return deployment && isFailed ? readRecord(deployment)?.to : undefined;
}
