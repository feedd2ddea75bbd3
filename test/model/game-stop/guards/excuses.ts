/** The exceptions to a guard's promises, besides those that it shares with game workloads. */
import { Excuses } from '../../excuses.ts';

const guards = (sentence: string) => ({ page: 'reference/player-guards.md', sentence });

export const guardExcuses = new Excuses({
  // Players and hooks
  notLabeled: guards('A pod is protected once the leader has labeled it'),
  hookMissing: guards('If the HookTemplate is missing, such a pod goes without its hook.'),
  evictedInOutage: guards('run no hook, and leave the servers on which a player was counted'),
  pendingInOutage: guards('Kubernetes applies no budget to a Pending pod, although its game may run.'),
  // Refusals
  labelOutlastsGuard: guards('If you delete a guard during an outage, its pods are held until Holdfast is back.'),
  forgedDuringStop: guards(
    'A forged review can start a hook early, but only on a cordoned node, or for a pod that is outdated or whose owner has too many.',
  ),
  // Waits that need a person
  personLetsSilentPodGo: guards('A running server that gives no count is kept'),
});
