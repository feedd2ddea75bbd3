/** The leader checks the network paths that game workloads depend on, and writes the condition `PathClosed`. It needs no Temporal. */
import { accountKeyOf } from '../../activities/pods/agones-sdk.ts';
import { listControlled, type Ports, type RecorderPorts } from '../../activities/ports.ts';
import { listCachedWorkloads, workloadTypeOf } from '../../activities/workload/kinds.ts';
import { fleetOf } from '../../core/claims/claim.ts';
import {
  type ClosedPath,
  describeAdmissionPath,
  describeGamePath,
  describeSidecarPath,
  describeWebhookPath,
  joinPaths,
} from '../../core/paths/findings.ts';
import { ownAccountOf } from '../../core/pods/agones-sdk.ts';
import { findCutOffSidecar } from '../../core/pods/cut-off-sidecar.ts';
import { isTerminating } from '../../core/pods/predicates.ts';
import {
  findPathCondition,
  PATH_CONDITION,
  updateLeaderCondition,
} from '../../core/workload/status/leader-conditions.ts';
import type { GameWorkload, WorkloadOrGuard } from '../../crds/game-workload.ts';
import { recordWarning } from '../../kubernetes/event-recorder.ts';
import type { ServerRecords } from '../players/server-records.ts';
import type { ServerPorts } from '../players/servers.ts';
import { startLoop } from '../reconcile-loop.ts';
import type { WebhookCheck } from './webhook-check.ts';

const RESYNC_MS = 5_000;
const CONCURRENT_WRITES = 8;
/** A new leader needs this long to find again what its predecessor knew. */
const RELEARN_MS = 45_000;

type PathPorts = Pick<RecorderPorts, 'client' | 'stores' | 'recorder' | 'log' | 'nowMs'> &
  Pick<Ports, 'agonesSdk'> &
  ServerPorts & {
    players: Pick<ServerRecords, 'findAnswering' | 'findUnreached'>;
    ownNamespace: string;
    isStandby(): boolean;
  };

/** Returns the function that ends the leader's term. */
export function reportPaths(ports: PathPorts, check: WebhookCheck): () => void {
  const { client, stores, recorder, nowMs } = ports;
  const relearnedAtMs = nowMs() + RELEARN_MS;
  const plan = (workload: GameWorkload) => {
    const finding = joinPaths(findClosedPaths(ports, check, workload));
    const mayWrite = !isTerminating(workload) && (finding !== undefined || nowMs() >= relearnedAtMs);
    return {
      finding,
      conditions: mayWrite ? updateLeaderCondition(workload, PATH_CONDITION, finding, nowMs()) : undefined,
    };
  };
  return startLoop({
    log: ports.log,
    failureMessage: 'failed to report a closed network path; retrying',
    concurrency: CONCURRENT_WRITES,
    resyncMs: RESYNC_MS,
    isEnabled: () => !ports.isStandby(),
    list: () => listCachedWorkloads(stores).flatMap((workload) => (plan(workload).conditions ? workload.metadata : [])),
    async reconcile({ namespace, uid }, signal) {
      const workload =
        stores.gameDeployments.in(namespace).getByUid(uid) ?? stores.gameStatefulSets.in(namespace).getByUid(uid);
      const { finding, conditions } = workload === undefined ? {} : plan(workload);
      if (workload === undefined || conditions === undefined) return;
      const next = { ...workload, status: { ...workload.status, conditions } } as GameWorkload;
      await client.replaceStatus(workloadTypeOf(workload.kind), next, { signal });
      if (finding !== undefined && finding.reason !== findPathCondition(workload)?.reason)
        recordWarning(recorder, workload, 'Connect', finding);
    },
  });
}

export function findClosedPaths(ports: PathPorts, check: WebhookCheck, workload: WorkloadOrGuard): ClosedPath[] {
  const explanation = check.explainFailure(workload);
  const sidecar = findSidecarPath(ports, workload);
  const unreached = ports.players.findUnreached(workload);
  return [
    explanation !== undefined && describeWebhookPath(explanation),
    sidecar !== undefined && sidecar,
    unreached !== undefined && describeGamePath(unreached, workload),
    check.cannotReachGame(workload) && describeAdmissionPath(ports.ownNamespace),
  ].filter((path) => path !== false);
}

/** A sidecar without its role looks cut off too, so the role comes first. */
function findSidecarPath({ stores, nowMs, agonesSdk }: PathPorts, workload: WorkloadOrGuard): ClosedPath | undefined {
  if (!fleetOf(workload)?.agonesSdk) return undefined;
  const pods = listControlled(stores.pods, workload);
  for (const account of new Set(pods.map(({ spec }) => ownAccountOf(spec)))) {
    const message = account && agonesSdk?.accountProblems.get(accountKeyOf(workload.metadata.namespace, account));
    if (message) return { reason: 'SidecarNotAuthorized', message };
  }
  const cutOff = pods.find((pod) => findCutOffSidecar(pod, nowMs()));
  return cutOff && describeSidecarPath(cutOff);
}
