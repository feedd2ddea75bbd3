/** What the labels of a claimed pod must say once the leader has caught up. */

import { isClaimed, isClaimedForPlayers, isOpen, isShared } from '../../../core/claims/claim.ts';
import { listClaimIds } from '../../../core/claims/matches.ts';
import { isActive, revisionOf } from '../../../core/pods/predicates.ts';
import { hasController } from '../../../core/util/ownership.ts';
import { CLOSED_LABEL, OPEN_LABEL, OUTDATED_LABEL } from '../../../crds/api.ts';
import type { GameDeployment } from '../../../crds/game-deployment.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { withoutProxy } from '../injector.ts';
import { type FleetChecker, isMarked } from './invariants.ts';
import type { ModelNodes } from './nodes.ts';

interface Context {
  workload: GameDeployment;
  nodes: ModelNodes;
  checker: FleetChecker;
  pods: Pod[];
  nowMs: number;
}

/** The stable revision serves on during a canary or a halt, and until the update has a pod to offer. */
function isOutdated(pod: Pod, { status = {} }: GameDeployment): boolean {
  const { currentRevision, updateRevision, conditions, updateStrategy, fleet } = status;
  const revision = revisionOf(pod);
  if (conditions?.[0]?.reason === 'RolloutAborted') return revision !== currentRevision;
  if (updateRevision === undefined || revision === updateRevision) return false;
  const hasSuccessor = fleet?.revisions?.some(({ name }) => name === updateRevision) === true;
  const isLastStep = updateStrategy?.partition === 0 && fleet?.canaryShare === undefined;
  return revision !== currentRevision || (hasSuccessor && !fleet?.halted && isLastStep);
}

/** The one pod that must empty, because claims fill the fleet and its update has no pod. */
function findRoomMaker({ spec, status = {} }: GameDeployment, pods: Pod[]): string | undefined {
  const { currentRevision, updateRevision, conditions, updateStrategy, fleet } = status;
  if (updateRevision === currentRevision || conditions?.[0]?.reason === 'RolloutAborted' || fleet?.halted)
    return undefined;
  if (fleet?.revisions?.some(({ name }) => name === updateRevision)) return undefined;
  const hasShare = (fleet?.canaryShare ?? '0%') !== '0%';
  const keepsAll = hasShare ? spec.replicas === 0 : updateStrategy!.partition! >= spec.replicas!;
  if (!fleet || fleet.claimed < spec.fleet!.maxPods || keepsAll) return undefined;
  const old = pods.filter(
    (pod) => isClaimed(pod) && isActive(pod) && hasController(pod) && revisionOf(pod) !== updateRevision,
  );
  const names = old.flatMap((pod) => (isClaimedForPlayers(pod) ? [] : pod.metadata.name));
  return old.length < spec.fleet!.maxPods ? undefined : names.sort()[0];
}

function findWhyClosed(pod: Pod, { workload, nodes, checker, pods, nowMs }: Context): string | undefined {
  const { fleet, scaleStrategy } = workload.spec;
  const oldestMs = Math.min(...listClaimIds(pod).map(checker.claimTimeOf));
  if (isOutdated(pod, workload)) return 'outdated';
  if (nodes.isLeaving(pod.spec.nodeName) || nodes.isLost(pod.spec.nodeName)) return 'leaving';
  if (isMarked(pod)) return 'marked';
  if (findRoomMaker(workload, pods) === pod.metadata.name) return 'making room';
  if (scaleStrategy?.podsToDelete?.includes(pod.metadata.name)) return 'listed';
  return nowMs >= oldestMs + (fleet?.claimSeconds ?? Number.POSITIVE_INFINITY) * 1000 ? 'expired' : undefined;
}

export function checkPlaces(pod: Pod, context: Context): void {
  if (!isClaimed(pod) || !isActive(pod) || !hasController(pod)) return;
  const { workload, checker } = context;
  const { name, labels = {} } = pod.metadata;
  const makesRoom = findRoomMaker(workload, context.pods) === name;
  if (makesRoom && !isShared(pod)) checker.seen.add('a whole pod is making room');
  if ((makesRoom || isOutdated(pod, workload)) !== OUTDATED_LABEL in labels)
    checker.report(`${name} has a wrong ${OUTDATED_LABEL}`);
  const { currentRevision, updateRevision, conditions } = workload.status ?? {};
  const wanted = [currentRevision, conditions?.[0]?.reason === 'RolloutAborted' ? currentRevision : updateRevision];
  if ((updateRevision !== undefined && !wanted.includes(revisionOf(pod))) !== CLOSED_LABEL in labels)
    checker.report(`${name} has a wrong ${CLOSED_LABEL}`);
  if (!isShared(pod)) return;
  if (listClaimIds(pod).length === 0) checker.report(`${name} stays claimed without a claim`);
  const why = findWhyClosed(pod, context);
  const hasRestarted = withoutProxy(pod.status?.containerStatuses).some(({ restartCount }) => restartCount > 0);
  if (why !== undefined && isOpen(pod)) checker.report(`${name} is ${why}, and still open`);
  else if (why !== undefined) checker.seen.add(`a shared pod is ${why}`);
  else if (!hasRestarted && labels[OPEN_LABEL] !== workload.spec.fleet?.claimsPerPod?.toString())
    checker.report(`${name} has ${labels[OPEN_LABEL] ?? 'no'} places`);
}
