/** The page of a PlayerGuard. A guard takes no commands, so its only button is that of its worlds. */

import { selects } from '../../../core/guards/select.ts';
import type { Deployment, StatefulSet } from '../../../crds/deployment.ts';
import { deployments, playerGuards, type ResourceType, statefulSets } from '../../../kubernetes/resource-types.ts';
import { describeWayOut, listGuardServers, toGuardRow } from '../../client/overview/guard-row.ts';
import { withFreshness } from '../../client/overview/stale-row.ts';
import { describePlayers, type GuardPage, type ProblemPage, type TargetKey } from '../protocol/pages.ts';
import { listWarnings } from './diagnosis/warnings.ts';
import { askFreshness } from './freshness.ts';
import { itemsOf, readTarget, toConditionRows, toFacts } from './object-page.ts';
import type { Sources } from './sources.ts';
import { toWorlds } from './worlds.ts';

export function buildGuardPage(sources: Sources, key: TargetKey): GuardPage | ProblemPage | undefined {
  const freshness = askFreshness(sources, key.namespace);
  const found = readTarget(sources, playerGuards, key);
  if (found === undefined || 'type' in found) return found;
  if (freshness === undefined) return undefined;
  const guard = found.object;
  const { metadata, spec, status } = guard;
  const row = withFreshness(toGuardRow(guard), guard, freshness);
  const workloads = [deployments, statefulSets].flatMap((type: ResourceType<Deployment | StatefulSet>) =>
    itemsOf(sources.list(type, { namespace: key.namespace }))
      .filter(({ spec }) => selects(guard, spec.template.metadata?.labels))
      .map(({ metadata }) => `${type.kind}/${metadata.name}`),
  );
  return {
    ...row,
    type: 'guard',
    uid: metadata.uid ?? '',
    actions: [],
    worlds: toWorlds(sources, key.namespace, workloads, spec.backupOnStop),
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
