/** Reports which game servers a drain of one node would wait for. It goes by their labels, and queries no game. */
import { toEviction } from '../../../core/admission/protection.ts';
import { type Creator, findNeighborWait, findVolumeWait, mustComeBack } from '../../../core/admission/start-wait.ts';
import { decideStop } from '../../../core/game-stop/decide.ts';
import type { Stop } from '../../../core/game-stop/types.ts';
import { findGuard, listDependents } from '../../../core/guards/select.ts';
import { toGuardedStop } from '../../../core/guards/stop.ts';
import { mayHavePlayers } from '../../../core/pods/player-state.ts';
import { isActive } from '../../../core/pods/predicates.ts';
import { matchesLabelSelector } from '../../../core/util/label-selector.ts';
import { isControlledBy } from '../../../core/util/ownership.ts';
import type { Node, Pod } from '../../../crds/kubernetes.ts';
import * as types from '../../../kubernetes/resource-types.ts';
import type { DoctorContext } from './context.ts';
import { type Finding, listSome, ok, orOk, problem, warning } from './findings.ts';
import { listGuardedWorkloads } from './guards.ts';
import { argsOf } from './resources.ts';
import { checkVisible } from './visible.ts';

const WAIT = 'Wait, or limit the wait with the chart value maxDrainSeconds.';

export const checkServerDrains = (context: DoctorContext, node: Node): Promise<Finding[]> =>
  checkVisible(context, async (list) => {
    const { nowMs, installation } = context;
    const workloads = [...(await list(types.gameDeployments)), ...(await list(types.gameStatefulSets))];
    const allGuards = await list(types.playerGuards);
    const guarded = await listGuardedWorkloads(list, allGuards);
    const byNamespace = Map.groupBy(await list(types.pods), ({ metadata }) => metadata.namespace ?? '');
    const findings = [...byNamespace].flatMap(([namespace, pods]) => {
      if (installation.namespaces?.includes(namespace) === false) return [];
      const guards = allGuards.filter(({ metadata }) => metadata.namespace === namespace);
      const judge = (pod: Pod): Finding | undefined => {
        const dependents = listDependents(guards, pod).map(argsOf);
        if (dependents.length > 0)
          return warning(`${argsOf(pod)} waits for the players of ${listSome(dependents)}`, WAIT);
        const [guard, workload] = [
          findGuard(guards, pod),
          workloads.find((each) => isControlledBy(pod, each.metadata)),
        ];
        const stop = guard
          ? toGuardedStop(pod, guard, { node, nowMs })
          : workload && toEviction(pod, workload, node, nowMs);
        const creator = workload ?? guarded.find((each) => each.metadata.namespace === namespace && selects(each, pod));
        return stop && ((creator && judgeNextStart(stop, creator, pods, node)) ?? judgeStop(stop));
      };
      return pods.flatMap((pod) => (pod.spec.nodeName === node.metadata.name && isActive(pod) && judge(pod)) || []);
    });
    return orOk(findings, 'The node has no game server');
  });

const selects = ({ spec }: Creator, pod: Pod): boolean => matchesLabelSelector(spec.selector, pod.metadata.labels);

function judgeNextStart(stop: Stop, creator: Creator, pods: Pod[], node: Node): Finding | undefined {
  const { pod, nowMs } = stop;
  if (stop.isForced || !stop.isNodeReady || !mustComeBack(pod)) return undefined;
  const [{ name }, neighbors] = [pod.metadata, pods.filter((each) => selects(creator, each))];
  const wait = findNeighborWait(creator, name, neighbors, { node, nowMs }) ?? findVolumeWait(creator, name, () => pods);
  return wait && problem(`${argsOf(pod)} would block the drain, because it would not come back`, wait.message);
}

function judgeStop(stop: Stop): Finding {
  const { next } = decideStop(stop);
  const name = argsOf(stop.pod);
  if (next === 'stop') return ok(`${name} can go at once`);
  const hook = mayHavePlayers(stop.pod) ? 'its pre-delete hook and its players' : 'its pre-delete hook';
  return warning(`${name} waits for ${{ claim: 'the end of its match', players: 'its players', hook }[next]}`, WAIT);
}
