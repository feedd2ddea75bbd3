/** Implements `syncRelease` and `applyReleaseCommand`. Both read the Release from the API server, and members from caches. */

import { setTimeout as delay } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { restoreBareFields } from '../../core/release/bare-fields.ts';
import { applyReleaseCommand, type ReleaseCommand } from '../../core/release/commands.ts';
import { renderReleaseDetails } from '../../core/release/details.ts';
import { listReleaseNotes } from '../../core/release/notes.ts';
import { planRelease, type ReleasePlan } from '../../core/release/planner.ts';
import type { NoteCursor, ReleaseKey } from '../../core/release/types.ts';
import type { Release } from '../../crds/release/release.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { releases } from '../../kubernetes/resource-types.ts';
import { retryOnConflict } from '../../kubernetes/retry-on-conflict.ts';
import { isRepeatedCommand, REPEATED_COMMAND } from '../repeated-command.ts';
import { performActions, storeStatus } from './apply-plan.ts';
import { type ReleasePorts, readInput } from './ports.ts';
import type { ReleaseActivities, ReleaseReport } from './types.ts';

const MAX_LISTED_CHANGES = 20;
/** How long a command waits for a cluster that is connecting, before it is rejected. */
const UNDECIDED_TIMEOUT_MS = 3_000;
const POLL_MS = 100;

/** @throws ApiError (retryable). */
export function syncRelease(
  ports: ReleasePorts,
  key: ReleaseKey,
  signal: AbortSignal,
  cursor: NoteCursor,
): Promise<ReleaseReport | null> {
  return withRelease(ports, key, signal, async (release) => {
    const input = readInput(ports, release);
    const plan = planRelease(input);
    const stored = await performActions(ports, await storeStatus(ports, release, plan, signal), plan, signal);
    const next = listReleaseNotes(stored, input.clusters, cursor);
    const isMoved = !isDeepStrictEqual(next.cursor, cursor);
    return { ...toReport(stored, plan), notes: next.notes, ...(isMoved && { cursor: next.cursor }) };
  });
}

/** Only stores the command's effect in the status. The sync that follows acts on it. @throws ApiError (retryable). */
export async function storeCommand(
  ports: ReleasePorts,
  key: ReleaseKey,
  command: ReleaseCommand,
  signal: AbortSignal,
): ReturnType<ReleaseActivities['applyReleaseCommand']> {
  const deadlineMs = ports.nowMs() + UNDECIDED_TIMEOUT_MS;
  const { verb: name, atMs } = command;
  const stamp = { lastCommandTime: new Date(atMs).toISOString() };
  for (;;) {
    const result = await withRelease(ports, key, signal, async (release) => {
      const { lastCommand, lastCommandTime } = release.status ?? {};
      // A restored workflow gives its next command the ID of one that it has lost, so the time must match too.
      const isSameTime = lastCommandTime === undefined || Date.parse(lastCommandTime) === atMs;
      if (lastCommand?.id === command.id && isSameTime) return { response: lastCommand.response };
      if (await isRepeatedCommand(ports, { name, atMs }, lastCommandTime)) return { rejection: REPEATED_COMMAND };
      const applied = applyReleaseCommand(readInput(ports, release), command);
      if ('response' in applied) {
        await storeStatus(ports, release, { ...applied.plan, status: { ...applied.plan.status, ...stamp } }, signal);
        return { response: applied.response };
      }
      if (applied.mayChange && ports.nowMs() < deadlineMs) return undefined;
      // Its repetition could meet a pause, and end it.
      const isChanged = release.status !== undefined;
      await storeStatus(ports, release, { status: { ...release.status, ...stamp }, isChanged, events: [] }, signal);
      return { rejection: applied.rejection };
    });
    if (result === null) return { rejection: `release/${key.name} does not exist` };
    if (result !== undefined) return result;
    await delay(POLL_MS, undefined, { signal });
  }
}

/** Reads the Release again after a conflict. Returns null if it is gone. */
async function withRelease<T>(
  { client }: ReleasePorts,
  key: ReleaseKey,
  signal: AbortSignal,
  work: (release: Release) => Promise<T>,
): Promise<T | null> {
  return await retryOnConflict(async () => {
    const release = await findObject(client, releases, key, { signal });
    if (release === undefined || release.metadata.deletionTimestamp !== undefined) return null;
    return await work(restoreBareFields(release));
  }, Number.POSITIVE_INFINITY);
}

function toReport(release: Release, { wait, events, commands }: ReleasePlan): Omit<ReleaseReport, 'notes'> {
  const { spec, status = {} } = release;
  const { reason = wait.reason, message = wait.message } = status.conditions?.[0] ?? {};
  const stageIndex = spec.stages.findIndex(({ name }) => name === status.currentStage);
  const changes = [
    ...events.map((event) => event.message),
    ...commands.map((each) => `${each.spec.verb} ${each.member}`),
  ];
  const more = changes.length - MAX_LISTED_CHANGES;
  return {
    version: status.version,
    phase: status.phase,
    reason,
    message,
    stageIndex: stageIndex < 0 ? spec.stages.length : stageIndex,
    untilMs: wait.untilMs,
    changes: more > 0 ? [...changes.slice(0, MAX_LISTED_CHANGES), `and ${more} more`] : changes,
    details: renderReleaseDetails(release),
    clusters: spec.clusters ?? [],
  };
}
