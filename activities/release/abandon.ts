/**
 * Implements `abandonMembers`. The members of a deleted Release keep waiting, because letting them all go would restart
 * every shard at once. They are told, so that their status and an event say why.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { planCommands } from '../../core/release/member-commands.ts';
import type { ClusterState, Member, ReleaseKey } from '../../core/release/types.ts';
import { formatRfc3339 } from '../../core/util/timestamps.ts';
import { truncateText } from '../../core/util/truncate.ts';
import type { ReleaseCluster } from '../../crds/release/release.ts';
import { sendCommands } from './apply-plan.ts';
import { connect, type ReleasePorts, readMembers } from './ports.ts';

const POLL_MS = 500;
/** Covers an expired Command and its repetition. */
const NO_PROGRESS_MS = 90_000;
const MAX_LISTED = 20;

const needsNotice = ({ gate = 'Passed', lastCommand }: Member, reason: string): boolean =>
  gate !== 'Passed' && !(lastCommand?.spec.reason === reason && lastCommand.status?.phase === 'Applied');

const mayRecover = (cluster: ClusterState): boolean =>
  cluster.state === 'connecting' || (cluster.state === 'failed' && cluster.reason === 'ClusterUnreachable');

export async function abandonMembers(
  ports: ReleasePorts,
  { namespace, name }: ReleaseKey,
  specClusters: ReleaseCluster[],
  signal: AbortSignal,
): Promise<string[]> {
  const time = formatRfc3339(ports.nowMs());
  // The Release is gone, so the version is the one that the member waits with.
  const reasonOf = ({ version }: Member): string =>
    `release ${namespace}/${name}${version === undefined ? '' : `, version ${truncateText(version, 64)},`} was deleted at ${time}`;
  const isUntold = (member: Member): boolean => needsNotice(member, reasonOf(member));
  let fewest = { count: Number.POSITIVE_INFINITY, atMs: ports.nowMs() };
  for (;;) {
    const nowMs = ports.nowMs();
    const clusters = connect(ports, namespace, specClusters);
    // A cluster whose Secret was deleted with the Release keeps its connection for a moment.
    const members = [...clusters].flatMap(([cluster, each]) => readMembers(cluster, each, name));
    const unread = [...clusters].filter(([, { state }]) => mayRecover(state));
    const left = [
      ...unread.map(([cluster]) => `cluster ${cluster}`),
      ...members.filter((member) => isUntold(member) || member.state === 'Pending').map(({ id }) => id),
    ];
    if (left.length < fewest.count) fewest = { count: left.length, atMs: nowMs };
    if (left.length === 0 || nowMs - fewest.atMs > NO_PROGRESS_MS) return left.slice(0, MAX_LISTED);
    const orders = members.filter(isUntold).map((member) => ({ member, verb: 'abandon' as const }));
    const commands = [...Map.groupBy(orders, ({ member }) => reasonOf(member))].flatMap(([reason, each]) =>
      planCommands(each, { release: name, reason, nowMs }),
    );
    await sendCommands(clusters, commands, signal);
    await delay(POLL_MS, undefined, { signal });
    const successor = ports.releases.get({ namespace, name });
    if (successor !== undefined && successor.metadata.deletionTimestamp === undefined) return [];
  }
}
