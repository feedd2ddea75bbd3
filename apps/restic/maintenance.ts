/** Removes stale locks, verifies, applies retention and frees space, in that order. */

import { isOwnWithoutTag } from '../../core/restic/old-formats.ts';
import type { Listing, Maintenance, OwnRetention, RetentionRule } from '../../core/restic/protocol.ts';
import { CLUSTER_TAG_PREFIX, clusterTag, scheduleTag, uuidTag } from '../../core/restic/record.ts';
import { listExpired } from '../../core/restic/retention.ts';
import { parseJson } from '../../core/util/parse-json.ts';
import { truncateList } from '../../core/util/truncate.ts';
import { AgentError, causeOf, messageOf } from '../agent-common/failure.ts';
import type { TaskContext } from './context.ts';
import { prune } from './prune.ts';
import { firstOfEachVm, lacksFiles, listDrafts, listIds, readInventory, type Snapshot, shortId } from './repository.ts';
import { EXIT, errorOf, type Restic } from './restic.ts';
import { checkStructure, verify } from './verify.ts';

export interface MaintenanceOutcome {
  /** What was to be removed. After an error, only a listing shows which of these are gone. */
  unwanted: string[];
  damaged?: string[];
  error?: Listing['maintenanceError'];
}

/** Their IDs must fit in the report. The next maintenance removes the rest. */
const MAX_EXPIRED = 1000;

export async function maintain(
  maintenance: Maintenance,
  known: string[],
  context: TaskContext,
): Promise<MaintenanceOutcome> {
  const { restic } = context;
  const outcome: MaintenanceOutcome = { unwanted: [...maintenance.forget] };
  try {
    await removeStaleLocks(restic, maintenance.endedHostPrefix);
    // A draft keeps data that was forgotten, and a damaged one would prevent the prune.
    if (maintenance.verify || maintenance.prune) await forget(restic, await listDrafts(restic));
    if (maintenance.verify) outcome.damaged = await verify(context);
    let { damaged } = outcome;
    const removed = await forget(restic, maintenance.forget);
    const { ownRetention: retention } = maintenance;
    const own = retention?.rules.length ? await listOwn(restic, retention, known) : [];
    const counted = own.filter(({ id }) => !retention?.ofOtherDisks?.includes(shortId(id)));
    const expired = findExpired(counted, retention?.rules ?? [], maintenance.protect);
    if (expired.length > 0) {
      // An expired snapshot may be the last good one of its VM.
      damaged ??= await checkStructure(context);
      const dispensable = withoutNewest(own, expired, damaged).slice(-MAX_EXPIRED);
      outcome.unwanted.push(...dispensable);
      removed.push(...(await forget(restic, dispensable)));
    }
    const blockers = damaged?.filter((id) => !removed.includes(id)) ?? [];
    if (removed.length > 0 || maintenance.prune) await pruneUnlessDamaged(restic, blockers);
  } catch (error) {
    const { reason } = causeOf(error, 'ResticFailed');
    // The listing would wait for the same bucket.
    if (reason === 'Stalled') throw error;
    outcome.error = { reason, message: messageOf(error) };
  }
  return outcome;
}

/** By itself, restic takes another host's lock for stale only after 30 minutes. */
async function removeStaleLocks(restic: Restic, endedHostPrefix: string | undefined): Promise<void> {
  await restic.run(['unlock']);
  if (!endedHostPrefix) return;
  const locks = await listIds(restic, 'locks');
  if (locks.length === 0) return;
  for (const id of locks) {
    const { stdout } = await restic.attempt(['cat', 'lock', id, '--no-lock']);
    if (!parseJson<{ hostname?: string }>(stdout)?.hostname?.startsWith(endedHostPrefix)) return;
  }
  // Reading many locks takes long enough for another program to start.
  if ((await listIds(restic, 'locks')).every((id) => locks.includes(id))) await restic.run(['unlock', '--remove-all']);
}

/** This cluster's snapshots, the newest first. */
async function listOwn(restic: Restic, { clusterUids, foreign }: OwnRetention, known: string[]): Promise<Snapshot[]> {
  const [ownTags, knownIds] = [new Set(clusterUids.map(clusterTag)), new Set(known)];
  return (await readInventory(restic)).own.filter(({ id, tags }) => {
    const tag = tags?.find(isClusterTag);
    return tag === undefined ? isOwnWithoutTag(id, knownIds, foreign) : ownTags.has(tag);
  });
}

const isClusterTag = (tag: string): boolean => tag.startsWith(CLUSTER_TAG_PREFIX);

/** Leaves out the cluster, so that the snapshots of a cluster that was taken over give way to new ones. */
const groupOf = ({ hostname, tags = [] }: Snapshot): string =>
  [hostname, ...tags.filter((tag) => !isClusterTag(tag)).sort()].join();

function findExpired(own: Snapshot[], rules: RetentionRule[], protect: string[]): string[] {
  const expired = rules.flatMap(({ namespace, schedule, uuids, keep }) => {
    const vms = new Set(uuids.map(uuidTag));
    const selected = own.filter(
      ({ hostname, tags = [] }) =>
        hostname?.startsWith(`${namespace}/`) &&
        tags.includes(scheduleTag(schedule)) &&
        tags.some((tag) => vms.has(tag)),
    );
    return [...Map.groupBy(selected, groupOf).values()].flatMap((group) => listExpired(group, keep));
  });
  return expired.map(({ id }) => id).filter((id) => !protect.includes(id));
}

/** Leaves out each VM's newest snapshot, and its newest good one. The result has the oldest last. */
function withoutNewest(own: Snapshot[], expired: string[], damaged: string[]): string[] {
  const good = own.filter((snapshot) => !damaged.includes(snapshot.id) && !lacksFiles(snapshot));
  const newest = new Set([...firstOfEachVm(own), ...firstOfEachVm(good)]);
  return own.filter((snapshot) => expired.includes(snapshot.id) && !newest.has(snapshot)).map(({ id }) => id);
}

/** Returns those of `ids` that the repository had. */
async function forget(restic: Restic, ids: string[]): Promise<string[]> {
  const findPresent = async (): Promise<string[]> =>
    (await listIds(restic, 'snapshots')).filter((id) => ids.includes(id));
  const present = ids.length === 0 ? [] : await findPresent();
  if (present.length === 0) return [];
  const result = await restic.attempt(['forget', ...present]);
  if (result.code !== EXIT.ok) throw errorOf(result, 'ForgetFailed');
  // restic succeeds even if it can neither load nor delete a snapshot.
  const left = await findPresent();
  if (left.length === 0) return present;
  throw new AgentError(
    'ForgetFailed',
    `restic did not remove snapshots ${truncateList(left, 5, shortId)}: ${result.errors}`,
  );
}

async function pruneUnlessDamaged(restic: Restic, damaged: string[]): Promise<void> {
  if (damaged.length > 0)
    throw new AgentError(
      'PruneFailed',
      `restic frees no space while snapshots are damaged: ${truncateList(damaged, 5, shortId)}. Remove their backups with holdfast forget`,
    );
  await prune(restic);
}
