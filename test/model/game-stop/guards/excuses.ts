/** The exceptions to a guard's promises, besides those that it shares with game workloads. */
import { Excuses } from '../../excuses.ts';

const guards = (sentence: string) => ({ page: 'reference/player-guards.md', sentence });

export const guardExcuses = new Excuses({
  // Players and hooks
  notLabeled: guards('A pod is protected once the leader has labeled it'),
  hookMissing: guards('If the HookTemplate is missing, such a pod goes without its hook.'),
  sharedVolume: guards("Holdfast does not hold the deletion once the new pod runs on the old pod's volume."),
  sharedVolumeInOutage: guards('A Deployment with `SharedVolume` never waits for an admission server that is down.'),
  evictedInOutage: guards('run no hook, and leave the servers on which a player was counted'),
  pendingInOutage: guards('Kubernetes applies no budget to a Pending pod, although its game may run.'),
  // Refusals
  labelOutlastsGuard: guards('If you delete a guard during an outage, its pods are held until Holdfast is back.'),
  sharedVolumeWithoutLeader: guards(
    'While no controller runs, the old server can run beside the new one until Kubernetes repeats its deletion.',
  ),
  forgedDuringStop: guards(
    'A forged review can start a hook early, but only on a cordoned node, or for a pod that is outdated or whose owner has too many.',
  ),
  // Waits that need a person
  personLetsSilentPodGo: guards('A running server that gives no count is kept'),
});
