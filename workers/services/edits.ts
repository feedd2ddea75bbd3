/** An edit of `spec.serviceTemplate` that may disconnect players reaches each server when an update could stop it. */
import { countPlayers } from '../../activities/players/count.ts';
import type { Ports } from '../../activities/ports.ts';
import { isRemovalAllowed } from '../../core/admission/protection.ts';
import { decideStop } from '../../core/game-stop/decide.ts';
import { needsQuery, passesLastCheck } from '../../core/game-stop/last-check.ts';
import { hasWaitedTooLong } from '../../core/players/deadline.ts';
import { isActive, isNodeReady } from '../../core/pods/predicates.ts';
import type { ServiceProblem, ServiceWrite } from '../../core/services/plan.ts';
import { parseTimestampMs } from '../../core/util/timestamps.ts';
import { findAddressCondition } from '../../core/workload/status/leader-conditions.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { MAX_WRITES } from './writer.ts';

type EditPorts = Pick<Ports, 'client' | 'stores' | 'nowMs' | 'queryPlayers'>;

export async function holdBackEdits(
  ports: EditPorts,
  workload: GameWorkload,
  writes: readonly ServiceWrite[],
): Promise<{ due: ServiceWrite[]; waits: ServiceProblem[] }> {
  const { reason, lastTransitionTime } = findAddressCondition(workload) ?? {};
  const nowMs = ports.nowMs();
  const sinceMs = reason === 'ServiceEditWaits' ? parseTimestampMs(lastTransitionTime) : nowMs;
  // The game goes on running, so its hook matters only where that is the one way to know of players.
  const asked = workload.spec.players
    ? ({ ...workload, spec: { ...workload.spec, preDeleteUpdateStrategy: undefined } } as GameWorkload)
    : workload;
  let queries = 0;
  const mayCutOff = async (pod: Pod): Promise<boolean | 'later'> => {
    if (!isActive(pod) || isRemovalAllowed(pod) || hasWaitedTooLong(pod, workload, sinceMs, nowMs)) return true;
    const node = ports.stores.nodes.get({ name: pod.spec.nodeName ?? '' });
    const decision = decideStop({
      cause: 'recreate',
      pod,
      workload: asked,
      isNodeReady: !node || isNodeReady(node),
      nowMs,
    });
    if (decision.next !== 'stop' || !needsQuery(decision.permit)) return decision.next === 'stop';
    return ++queries > MAX_WRITES
      ? 'later'
      : passesLastCheck(decision.permit, await countPlayers(ports, pod, workload));
  };
  const answers = await Promise.all(
    writes.map(async (write) => (write.act === 'patch' && write.cutsOff ? await mayCutOff(write.cutsOff) : true)),
  );
  const name = writes[answers.indexOf(false)]?.service.metadata.name;
  const message = `The edit of Service ${name} would disconnect players, so it waits until that server is empty or restarts`;
  return {
    due: writes.filter((_, index) => answers[index] === true),
    waits: name === undefined ? [] : [{ reason: 'ServiceEditWaits', message }],
  };
}
