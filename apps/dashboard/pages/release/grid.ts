/** A Release by stage and cluster. The members of other clusters are known only from the Release's status. */

import { selectorOf } from '../../../../core/release/bare-fields.ts';
import { clustersOf, isInStage, skipKey } from '../../../../core/release/draft.ts';
import { inRunOrder } from '../../../../core/release/rollback.ts';
import { describePhase } from '../../../../core/release/text.ts';
import { formatLabelSelector } from '../../../../core/util/label-selector.ts';
import { printable } from '../../../../core/util/printable.ts';
import { RELEASE_LABEL } from '../../../../core/well-known-keys.ts';
import { LOCAL_CLUSTER } from '../../../../crds/release/constants.ts';
import type { Release } from '../../../../crds/release/release.ts';
import type { Stage } from '../../../../crds/release/stage.ts';
import type { MemberCounts, StageStatus } from '../../../../crds/release/status.ts';
import { toWords, urgencyOf } from '../../../client/overview/verdict.ts';
import { formatDuration } from '../../protocol/duration.ts';
import type { Badge, GridCell, Row, StageRow } from '../../protocol/pages.ts';

const MAX_TILES = 24;
const NO_MEMBERS: MemberCounts = { members: 0, updated: 0, updating: 0, failed: 0 };
const { compare } = new Intl.Collator('en', { numeric: true });

/** `badge` is that of the whole release, and so of its current stage. */
export function toStageRows(release: Release, badge: Badge, local: Row[]): StageRow[] {
  const { spec, status = {} } = release;
  const byStage = Map.groupBy(local, ({ labels = {} }) =>
    spec.stages.find((stage) => isInStage(stage, { cluster: LOCAL_CLUSTER, labels })),
  );
  // After an edit of the version, the status is still about the previous one.
  const stages = status.version === spec.version ? status.stages : undefined;
  const rows = spec.stages.map((stage, index) => {
    const stageStatus = stages?.find(({ name }) => name === stage.name);
    const isCurrent = stageStatus !== undefined && stage.name === status.currentStage;
    const cells = clustersOf(stage).map((cluster) => {
      const tiles = cluster === LOCAL_CLUSTER ? toTiles(byStage.get(stage) ?? []) : [];
      return { cluster, cell: toCell(release, stage, stageStatus, cluster, tiles) };
    });
    const own = isCurrent ? badge : judgeStage(stageStatus);
    const labels = [`${RELEASE_LABEL}=${release.metadata.name}`, formatLabelSelector(selectorOf(stage))];
    const selector = labels.filter(Boolean).join();
    return { name: stage.name, index, badge: own, isCurrent, selector, rules: describeRules(stage), cells };
  });
  return inRunOrder(rows, stages && status.rollback);
}

const judgeStage = (stage: StageStatus | undefined): Badge =>
  stage?.phase === 'Passed'
    ? { tone: stage.untested || stage.failed > 0 ? 'waiting' : 'healthy', label: describePhase(stage) }
    : { tone: 'queued', label: 'Queued' };

function toCell(
  { status = {} }: Release,
  stage: Stage,
  stageStatus: StageStatus | undefined,
  cluster: string,
  tiles: GridCell['tiles'],
): GridCell {
  const own =
    clustersOf(stage).length === 1 ? stageStatus : stageStatus?.clusters?.find(({ name }) => name === cluster);
  const { members, updated, updating, failed } = own ?? NO_MEMBERS;
  const counts = { members, updated, updating, failed };
  if (status.skipped?.includes(skipKey('cluster', cluster)))
    return { ...counts, tiles, badge: { tone: 'idle', label: 'Skipped' } };
  const problem = status.unavailableClusters?.find(({ name }) => name === cluster);
  if (problem !== undefined)
    return {
      ...counts,
      tiles,
      badge: { tone: 'failed', label: toWords(problem.reason) },
      message: printable(problem.message),
    };
  const admitted = (updating > 0 && cluster !== LOCAL_CLUSTER ? (status.admitted ?? []) : [])
    .filter((slot) => slot.cluster === cluster)
    .slice(0, MAX_TILES)
    .map(({ member }) => ({ name: member.slice(member.lastIndexOf('/') + 1), badge: UPDATING }));
  // The Release counts a member as updating for as long as it waits for it.
  const isStuck = failed === 0 && tiles.some(({ badge }) => badge.tone === 'failed');
  const badge = isStuck ? STUCK : stageStatus?.untested && failed === 0 ? UNTESTED : judgeCounts(counts);
  return { ...counts, tiles: [...tiles, ...admitted], badge };
}

const STUCK: Badge = { tone: 'failed', label: 'In trouble' };
const UNTESTED: Badge = { tone: 'waiting', label: 'Untested' };
const UPDATING: Badge = { tone: 'progressing', label: 'Updating' };

function judgeCounts({ members, updated, updating, failed }: MemberCounts): Badge {
  if (failed > 0) return { tone: 'failed', label: `${failed} failed` };
  if (members === 0) return { tone: 'idle', label: 'No members' };
  if (updated >= members) return { tone: 'healthy', label: 'Updated' };
  return updating > 0 ? { ...UPDATING, label: `${updating} updating` } : { tone: 'queued', label: 'Queued' };
}

/** The most urgent members, in name order, so that tiles keep their places. */
function toTiles(members: Row[]): GridCell['tiles'] {
  return members
    .toSorted((a, b) => urgencyOf(a.status) - urgencyOf(b.status) || compare(a.name, b.name))
    .slice(0, MAX_TILES)
    .sort((a, b) => compare(a.name, b.name))
    .map(({ kind, namespace, name, status: { tone, label } }) => ({
      name,
      // In the overview, such a member still waits. In its stage, it is done.
      badge: { tone: label === 'Updated' ? 'healthy' : tone, label },
      key: { kind, namespace, name },
    }));
}

function describeRules({ maxConcurrent = 1, windows, hook, pause, waitForMatches }: Stage): string[] {
  const duration = pause?.duration;
  const length = typeof duration === 'number' ? formatDuration(1000 * duration) : duration;
  return [
    `${maxConcurrent} at a time`,
    ...(windows ?? []).map(({ days, start, minutes, timeZone }) =>
      printable(
        `${days?.join(', ') ?? 'Daily'} from ${start} ${timeZone ?? 'UTC'} for ${formatDuration(60_000 * minutes)}`,
      ),
    ),
    ...(hook ? [`Then hook \`${hook.templateName}\``] : []),
    ...(pause === undefined ? [] : [length === undefined ? 'Then wait for resume' : `Then wait ${length}`]),
    ...(waitForMatches ? ['Then wait for old matches'] : []),
  ];
}
