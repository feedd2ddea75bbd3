/** The page of a Release. */

import { clustersOf } from '../../../../core/release/draft.ts';
import { describeSkipped } from '../../../../core/release/text.ts';
import { printable } from '../../../../core/util/printable.ts';
import { truncateList } from '../../../../core/util/truncate.ts';
import { HOOK_RUN_TYPE_LABEL, RELEASE_LABEL } from '../../../../core/well-known-keys.ts';
import type { HookRun } from '../../../../crds/hook-run.ts';
import { LOCAL_CLUSTER } from '../../../../crds/release/constants.ts';
import { hookRuns, releases } from '../../../../kubernetes/resource-types.ts';
import { releaseId } from '../../../../workflows/ids.ts';
import { selectApplied } from '../../../client/commands/applied.ts';
import { toReleaseRow } from '../../../client/overview/release-row.ts';
import { withFreshness } from '../../../client/overview/stale-row.ts';
import { needsAttention, urgencyOf } from '../../../client/overview/verdict.ts';
import { type LogEntry, toReleaseHistory } from '../../../client/release/history.ts';
import { describeRollback } from '../../../client/release/outcome.ts';
import type { Activity, ProblemPage, ReleasePage, Row, TargetKey } from '../../protocol/pages.ts';
import { badgeOf } from '../badges.ts';
import type { PageContext } from '../context.ts';
import { listWarnings } from '../diagnosis/warnings.ts';
import { listReleaseEdits } from '../edits/offers.ts';
import { askFreshness } from '../freshness.ts';
import { toHookCards } from '../hooks.ts';
import {
  itemsOf,
  linkWorkflow,
  listCommands,
  mapSection,
  offerActions,
  readTarget,
  toConditionRows,
  toFacts,
} from '../object-page.ts';
import { listMemberKinds } from '../overview.ts';
import type { Sources } from '../sources.ts';
import { listReleaseActions } from './actions.ts';
import { toStageRows } from './grid.ts';

const SHOWN_SKIPS = 10;
const SHOWN_STUCK = 10;

export async function buildReleasePage(
  sources: Sources,
  key: TargetKey,
  context: PageContext,
): Promise<ReleasePage | ProblemPage | undefined> {
  const freshness = askFreshness(sources, key.namespace);
  const found = readTarget(sources, releases, key);
  if (found === undefined || 'type' in found) return found;
  if (freshness === undefined) return undefined;
  const { metadata, spec, status = {} } = found.object;
  const { namespace, name } = key;
  const clusters = [...new Set(spec.stages.flatMap(clustersOf))];
  const selection = { namespace, labelSelector: `${RELEASE_LABEL}=${name}` };
  const listings = clusters.includes(LOCAL_CLUSTER) ? Object.values(await listMemberKinds(sources, selection)) : [];
  const runs = sources.list(hookRuns, { namespace, labelSelector: `${HOOK_RUN_TYPE_LABEL}=release-stage` });
  const titleOf = (run: HookRun): string => {
    const argument = (wanted: string): string => printable(run.spec.args?.find((each) => each.name === wanted)?.value);
    const stage = status.stages?.find(({ hookRun }) => hookRun === run.metadata.name)?.name;
    return stage === undefined ? `Earlier hook ${argument('StageName')}`.trim() : `Stage ${stage}`;
  };
  const applied = selectApplied(itemsOf(listCommands(sources, found.object)), metadata.uid);
  const { versions, log } = toReleaseHistory(found.object, applied);
  const row = withFreshness(toReleaseRow(found.object), found.object, freshness);
  const { tone, label } = row.status;
  const members = listings.flatMap((listing) => itemsOf(listing));
  return {
    ...row,
    type: 'release',
    uid: metadata.uid ?? '',
    ...offerActions(sources, key, listReleaseActions(found.object), listReleaseEdits(found.object)),
    subject: toFacts({ Version: spec.version }),
    facts: toFacts({
      Version: spec.version,
      Rollback: describeRollback(status),
      Frozen: status.freeze?.message,
      Promoted: status.promoted ? 'The remaining hooks, pauses and windows are off' : undefined,
      Skipped: status.skipped && truncateList(status.skipped.map(describeSkipped), SHOWN_SKIPS),
    }),
    conditions: toConditionRows(status.conditions),
    warnings: listWarnings(sources, namespace, [found.object]),
    activity: { state: 'ready', data: log.toReversed().map(fromLogEntry) },
    workflow: linkWorkflow(context, releaseId(key)),
    clusters,
    stages: toStageRows(found.object, { tone, label }, members),
    ...listStuck(members),
    leftOut: (status.leftOut ?? []).map((entry) => ({ ...entry, message: printable(entry.message) })),
    leftOutCount: status.leftOutCount ?? 0,
    hooks: mapSection(runs, (all) => toHookCards(all, found.object, context, titleOf)),
    versions: versions.toReversed().map(({ version, outcome, rollback, startTime, endTime }) => ({
      ...{ version: `${printable(version)}${rollback ? ' (rollback)' : ''}`, outcome: badgeOf(outcome) },
      ...{ startedAt: startTime, endedAt: endTime },
    })),
  };
}

function listStuck(members: Row[]): Pick<ReleasePage, 'stuck' | 'stuckCount'> {
  const stuck = members.filter(({ status }) => needsAttention(status));
  stuck.sort((a, b) => urgencyOf(a.status) - urgencyOf(b.status) || a.name.localeCompare(b.name));
  return {
    stuck: stuck.slice(0, SHOWN_STUCK).map(({ kind, namespace, name, status }) => ({ kind, namespace, name, status })),
    stuckCount: stuck.length,
  };
}

const fromLogEntry = ({ time, message, by, verified }: LogEntry): Activity => ({
  time,
  what: printable(message),
  by: printable(by) || undefined,
  isVerified: verified === 'yes',
});
