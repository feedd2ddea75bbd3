/** The page of a PlayerGuard. It has no buttons, because a guard takes no commands. */

import { playerGuards } from '../../../kubernetes/resource-types.ts';
import { describeWayOut, listGuardServers, toGuardRow } from '../../client/overview/guard-row.ts';
import { withFreshness } from '../../client/overview/stale-row.ts';
import { describePlayers, type GuardPage, type ProblemPage, type TargetKey } from '../protocol/pages.ts';
import { listWarnings } from './diagnosis/warnings.ts';
import { askFreshness } from './freshness.ts';
import { readTarget, toConditionRows, toFacts } from './object-page.ts';
import type { Sources } from './sources.ts';

export function buildGuardPage(sources: Sources, key: TargetKey): GuardPage | ProblemPage | undefined {
  const freshness = askFreshness(sources, key.namespace);
  const found = readTarget(sources, playerGuards, key);
  if (found === undefined || 'type' in found) return found;
  if (freshness === undefined) return undefined;
  const guard = found.object;
  const { metadata, spec, status } = guard;
  const row = withFreshness(toGuardRow(guard), guard, freshness);
  return {
    ...row,
    type: 'guard',
    uid: metadata.uid ?? '',
    facts: toFacts({
      Selector: row.detail,
      Online: row.players && describePlayers(row.players),
      'Pre-delete hook': spec.preDeleteHook?.templateName,
    }),
    conditions: toConditionRows(status?.conditions),
    warnings: listWarnings(sources, key.namespace, [guard]),
    activity: { state: 'ready', data: [] },
    servers: listGuardServers(guard, row.stale),
    serverCount: status?.pods ?? 0,
    wayOut: describeWayOut(guard),
  };
}
