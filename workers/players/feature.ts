/** Registers the queries of `spec.players`, PlayerGuards, the loop over servers, and the checks of network paths. */

import type { Client } from '@temporalio/client';
import { listCachedWorkloads } from '../../activities/workload/kinds.ts';
import { asWorkload } from '../../core/guards/select.ts';
import { joinPaths } from '../../core/paths/findings.ts';
import { GUARD_LABEL } from '../../crds/api.ts';
import type { AuditRecord } from '../../crds/audit-record.ts';
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import type { PlayerGuard } from '../../crds/player-guard.ts';
import { auditRecords, pods } from '../../kubernetes/resource-types.ts';
import { warnAboutBareSelectors } from '../bare-selectors.ts';
import { keepSecretCopies } from '../deletion/secret-copies.ts';
import { keepFinalizers, watchUserServices } from '../deletion/task.ts';
import type { Feature, FeatureContext } from '../feature.ts';
import { runGuards } from '../guards/task.ts';
import { exposeClosedPaths } from '../metrics/paths.ts';
import { exposePlayers } from '../metrics/players.ts';
import { findClosedPaths, reportPaths } from '../paths/task.ts';
import { WebhookCheck } from '../paths/webhook-check.ts';
import { keepBudgets, watchBudgets } from '../protection/budgets.ts';
import { WebhookReach } from '../protection/reach.ts';
import { startRecordRun } from '../records/deliver.ts';
import { RECORD_INDEXES } from '../records/settle.ts';
import { keepRecords } from '../records/task.ts';
import { announceStops } from '../servers/countdown.ts';
import { keepLabels } from '../servers/labels.ts';
import { watchServers } from '../servers/loop.ts';
import { reportLostSaves } from '../servers/lost-saves.ts';
import { finishRemovals } from '../servers/removal.ts';
import { leaveSidecars } from '../servers/sidecars.ts';
import { closeStoppingServers } from '../servers/stopping.ts';
import { onLeader } from '../tasks.ts';
import { reportWorlds } from '../workload/world-conditions.ts';
import { keepAnswerGates } from './answer-gates.ts';
import { reportEarlyRemovals } from './early-removals.ts';
import { PlayerPoller } from './poller.ts';
import { publishPlayers } from './publish.ts';
import { GUARDED_POD_INDEXES } from './servers.ts';

export function setUpPlayers(context: FeatureContext): Feature {
  const { config, caches, isStandby } = context;
  const { hasWebhooks, hasBudget, maxDrainMs, resultValidMs, leaderElectionNamespace: ownNamespace } = config;
  const guardStores = {
    guards: context.ports.guards,
    pods: caches.watch<Pod>(pods, { labelSelector: GUARD_LABEL, indexes: GUARDED_POD_INDEXES }),
  };
  const poller = new PlayerPoller({ ...context.ports, guardStores });
  const players = poller.records;
  const ports = { ...context.ports, guardStores, players, ownNamespace, maxDrainMs, isStandby };
  const check = new WebhookCheck(ports);
  const reach = new WebhookReach(ports);
  const isEnforced = (workload: WorkloadOrGuard): boolean =>
    hasWebhooks && check.covers(workload) && reach.isListed(workload.metadata.namespace);
  const countPlayers = () => poller.totals();
  exposePlayers(ports.metrics, countPlayers);
  exposeClosedPaths(ports.metrics.registry, () => listCachedWorkloads(ports.stores));
  const checkGuardPaths = (guard: PlayerGuard) => ({
    isEnforced: isEnforced(asWorkload(guard)),
    closedPath: joinPaths(findClosedPaths(ports, check, asWorkload(guard))),
  });
  const duties = [
    finishRemovals({ ...ports, resultValidMs, trustsRequests: false }),
    announceStops(ports),
    closeStoppingServers(ports),
    leaveSidecars(ports),
    // Only the admission server takes a pod out of the budget before its eviction.
    keepLabels({ ...ports, resultValidMs, hasBudget: (workload) => hasBudget && isEnforced(workload) }),
  ];
  const services = watchUserServices(caches);
  const records = caches.watch(auditRecords, { namespace: ownNamespace, indexes: RECORD_INDEXES });
  const temporal = Promise.withResolvers<Client>();
  const playersOf = (pod: Pod): number | undefined => players.playersOf(pod);
  const deliver = async (record: AuditRecord): Promise<void> => await startRecordRun(await temporal.promise, record);
  // The records and the Warnings come first, because the poller forgets a pod that is gone.
  const tasks = [
    onLeader('audit-records', () => keepRecords({ ...ports, records, playersOf, deliver })),
    onLeader('early-removal-warnings', () => reportEarlyRemovals(ports, playersOf)),
    onLeader('lost-save-warnings', () => reportLostSaves(ports)),
    onLeader('player-labels', () => poller.lead()),
    onLeader('answer-gates', () => keepAnswerGates(ports)),
    onLeader('player-counts', () => publishPlayers(ports, countPlayers)),
    onLeader('path-checks', () => reportPaths(ports, check)),
    onLeader('world-conditions', () => reportWorlds(ports)),
    onLeader('servers', () => watchServers(ports, duties)),
    onLeader('player-guards', () =>
      runGuards({ ...ports, checkPaths: checkGuardPaths, onPodNames: reach.noteGuardedNames }),
    ),
    onLeader('finalizers', () => keepFinalizers({ ...ports, services, hasWebhooks })),
    onLeader('bare-selector-warnings', warnAboutBareSelectors(ports.recorder, guardStores.guards)),
  ];
  const budgets = hasWebhooks && watchBudgets(caches);
  if (budgets)
    tasks.push(
      onLeader('secret-copies', () => keepSecretCopies(ports)),
      onLeader('webhook-check', () => check.start()),
      onLeader('webhook-reach', () => reach.lead()),
      onLeader('disruption-budgets', () => keepBudgets(ports, budgets)),
    );
  return {
    tasks,
    workers({ client }) {
      temporal.resolve(client);
      return [];
    },
    controllers: () => [],
  };
}
