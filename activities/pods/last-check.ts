/** Asks a server for its players just before the write that would cut them off. */
import { isGameRunning } from '../../core/players/game.ts';
import { getMoveMark } from '../../core/pods/marks.ts';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { askPod } from '../players/ask-pod.ts';
import type { Ports } from '../ports.ts';
import type { MoveSources } from '../workload/plan-input.ts';
import { findPodHookRun, terminateAndDeleteHookRun } from './marks.ts';
import type { WriteTools } from './writes.ts';

export async function isEmptyNow(
  { queryPlayers }: Pick<Ports, 'queryPlayers'>,
  pod: Pod,
  workload: GameWorkload,
): Promise<boolean> {
  if (!isGameRunning(pod, workload)) return true;
  const answer = queryPlayers && (await askPod(queryPlayers, pod, workload));
  return answer !== undefined && 'players' in answer && answer.players === 0;
}

/** If the server is not empty, its HookRun is deleted. The next plan then runs the hook again (docs/adr/0016). */
export async function passesLastCheck(
  { uid }: { uid: string },
  { ports, tools, observed }: { ports: Ports; tools: WriteTools; observed: MoveSources },
): Promise<boolean> {
  const pod = ports.stores.pods.getByUid(uid);
  if (pod === undefined) return false;
  if (await isEmptyNow(ports, pod, observed.workload)) return true;
  const run = findPodHookRun(getMoveMark(pod)?.hookRun ?? '', uid, observed.input.hookRuns);
  if (run?.status?.phase !== 'Successful') return false;
  const { namespace = '', name, uid: runUid = '' } = run.metadata;
  await terminateAndDeleteHookRun(tools, { namespace, name, uid: runUid, isFinished: true }, (err) =>
    ports.log.warn({ err, hookRun: name }, 'failed to delete HookRun'),
  );
  return false;
}
