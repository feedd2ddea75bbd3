/** Registers GameDeployments and GameStatefulSets. Their rollout activities also serve Deployments. */

import type { InjectedSinks } from '@temporalio/worker';
import type { CheckpointedActivities } from '../../activities/checkpointed.ts';
import { createPodActivities } from '../../activities/pods/activities.ts';
import { rememberEndedPods } from '../../activities/pods/ended-pods.ts';
import type { RecorderPorts } from '../../activities/ports.ts';
import { createRolloutActivities, type RolloutPorts } from '../../activities/rollout/activities.ts';
import { createChangeReader, templatesOfRevisions } from '../../activities/rollout/read-change.ts';
import { createBookkeepingActivities, createWaveActivities } from '../../activities/workload/activities.ts';
import { getCachedController, listCachedWorkloads } from '../../activities/workload/kinds.ts';
import { hasOpenRollout } from '../../core/rollout/release-gate.ts';
import { hasOutageCondition } from '../../core/workload/outage/status.ts';
import { CLAIM_POLICY } from '../../crds/api.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import { MOVE_QUEUE, OBSERVE_QUEUE, WORKFLOW_QUEUE } from '../../workflows/queues.ts';
import type { WaveSinks } from '../../workflows/workload/waves.ts';
import { warnAboutBareSelectors } from '../bare-selectors.ts';
import { watchReadyReaders } from '../caches.ts';
import { reportCrashes, watchGamePods } from '../canary-crashes.ts';
import { timeEmptyBuffers } from '../claims/empty-buffers.ts';
import { reportClaimEnds } from '../claims/ends.ts';
import { countMatches } from '../claims/matches.ts';
import { offerPods } from '../claims/offers.ts';
import { reportUnansweredClaims } from '../claims/unanswered.ts';
import type { ControllerConfig } from '../config.ts';
import type { Feature, FeatureContext, TaskQueueOptions, Temporal } from '../feature.ts';
import { OutageMode } from '../outage/mode.ts';
import { PolicyCheck } from '../policy-check.ts';
import { createBehindHandler, endUnlessCurrent } from '../rebuild/behind.ts';
import { withRejectedStatusEvents } from '../rejected-status.ts';
import { watchServerServices } from '../services/cache.ts';
import { keepServices } from '../services/task.ts';
import { onEveryReplica, onLeader } from '../tasks.ts';
import { createRolloutRuns } from '../temporal/rollout-runs.ts';
import { copyChangeCauses } from './change-causes.ts';
import { createWorkloadController, isFleet } from './controller.ts';
import { openLeftoverGates } from './readiness-gates.ts';
import { restoreSdkAccounts } from './sdk-accounts.ts';
import { watchStaleWorkloadStatuses } from './stale-statuses.ts';
import { protectVolumeClaims } from './volume-claim-protection.ts';
import { growVolumeClaims } from './volume-growth.ts';

/** Time for a wave of writes to finish at shutdown. An unfinished wave is retried on another worker. */
const WRITE_GRACE_TIME = '10 seconds';

export function setUpWorkloads(context: FeatureContext): Feature {
  const { config, ports, caches, temporalHealth, isFallbackDue, isStandby } = context;
  const readers = watchReadyReaders(caches, ports, config.kubeProxySyncSeconds);
  const services = watchServerServices(caches);
  const endedPods = rememberEndedPods(
    ports.stores.pods,
    ports.nowMs(),
    (pod) => getCachedController(ports.stores, pod)?.status?.updateRevision,
  );
  const outageMode = new OutageMode(ports, temporalHealth, isFallbackDue);
  const claimPolicy = new PolicyCheck(ports, CLAIM_POLICY);
  const isTemporalUnavailable = (): boolean => isFallbackDue('gates');
  // The namespace is part of status messages, so the resync needs it to recompute the same status.
  const portsFor = ({ client, namespace }: Temporal): RecorderPorts & RolloutPorts => ({
    ...withRejectedStatusEvents(ports),
    readers,
    endedPods,
    temporalNamespace: namespace,
    isClaimPolicyMissing: () => claimPolicy.isMissing,
    onBehind: createBehindHandler({ ...ports, temporal: client }),
    endUnlessCurrent: (key, attempt) => endUnlessCurrent({ ...ports, temporal: client }, key, attempt),
    runs: createRolloutRuns(client, createChangeReader(ports, templatesOfRevisions(ports)), ports),
  });
  let connected: Temporal | undefined;
  return {
    tasks: [
      onEveryReplica('readiness-gates', (signal) =>
        openLeftoverGates({ ...ports, isStandby, isTemporalUnavailable }, signal),
      ),
      onEveryReplica('policy-checks', (signal) => claimPolicy.runFor(ports.stores.gameDeployments, isFleet, signal)),
      onLeader('bare-selector-warnings', warnAboutBareSelectors(ports.recorder, ports.stores.gameDeployments)),
      onLeader('bare-selector-warnings', warnAboutBareSelectors(ports.recorder, ports.stores.gameStatefulSets)),
      onLeader('change-causes', () => copyChangeCauses(ports)),
      onLeader('canary-crashes', () => reportCrashes(ports, () => connected?.client, watchGamePods(ports))),
      onLeader('volume-protection', () => protectVolumeClaims(ports)),
      onLeader('sdk-accounts', () => restoreSdkAccounts(ports)),
      onLeader('volume-growth', () => growVolumeClaims({ ...ports, isStandby })),
      onLeader('offers', () => offerPods({ ...ports, services })),
      onLeader('services', () => keepServices({ ...ports, own: services, others: readers.services, isStandby })),
      onLeader('claim-counts', () => reportClaimEnds(ports, ports.metrics.claims)),
      onLeader('match-counts', () => countMatches(ports, ports.metrics.matches)),
      onLeader('unanswered-claim-warnings', () => reportUnansweredClaims(ports)),
      onLeader('empty-buffer-times', () => timeEmptyBuffers(ports, ports.metrics.claims)),
      onLeader('outage-mode', (term) => outageMode.lead(term)),
    ],
    workers(temporal) {
      connected = temporal;
      return listQueues(portsFor(temporal), temporal.checkpointed, config);
    },
    controllers: (temporal) => [createWorkloadController(portsFor(temporal), temporal.client, claimPolicy)],
    isInOutageMode: () => outageMode.isActive,
    findStaleStatuses: watchStaleWorkloadStatuses(ports),
    hasWork: () => listCachedWorkloads(ports.stores).some(isUnderWay),
    isWaiting: () => listCachedWorkloads(ports.stores).some(({ status }) => hasOpenRollout(status)),
  };
}

/** Pod events cause no reconcile requests while a workload is `moving`. Only a health check ends outage mode. */
const isUnderWay = (workload: GameWorkload): boolean =>
  workload.status?.moving === true || hasOutageCondition(workload);

function listQueues(
  ports: RecorderPorts & RolloutPorts,
  checkpointed: CheckpointedActivities,
  { slots }: ControllerConfig,
): TaskQueueOptions[] {
  const { startRollout, listNewPods, ...rollouts } = createRolloutActivities(ports);
  const { observe, lookNow, ...moves } = createPodActivities(ports);
  const bookkeeping = createBookkeepingActivities(ports);
  const { report, recordRevision } = bookkeeping;
  const { closeRollout, storeAllowance } = rollouts;
  const localActivities = { report, recordRevision, lookNow, closeRollout, storeAllowance, listNewPods };
  const sinks: InjectedSinks<WaveSinks> = {
    waves: { interrupt: { fn: ({ runId }) => checkpointed.interrupt(runId) } },
  };
  return [
    {
      taskQueue: WORKFLOW_QUEUE,
      // Local activities must be registered on the workflow worker (docs/adr/0018).
      activities: { startRollout, ...createWaveActivities(ports, checkpointed), ...localActivities },
      sinks,
    },
    { taskQueue: OBSERVE_QUEUE, activities: { observe }, maxConcurrentActivityTaskExecutions: slots.observe },
    {
      taskQueue: MOVE_QUEUE,
      activities: { ...moves, ...rollouts, ...bookkeeping },
      maxConcurrentActivityTaskExecutions: slots.move,
      shutdownGraceTime: WRITE_GRACE_TIME,
    },
  ];
}
