/** The exceptions to a guard's promises, besides those that it shares with game workloads. */
import { Excuses } from '../../excuses.ts';

const guards = (sentence: string) => ({ page: 'reference/player-guards.md', sentence });

export const guardExcuses = new Excuses({
  // Players and hooks
  notLabeled: guards('A pod is protected once the leader has labeled it'),
  hookMissingAtDeadline: {
    page: 'reference/players.md',
    sentence: 'The limit also ends the wait for a hook that lacks its HookTemplate or an argument.',
  },
  // Refusals
  labelOutlastsGuard: guards('If you delete a guard during an outage, its pods are held until Holdfast is back.'),
  selectorLingers: guards('A pod that a new selector leaves out keeps its guard for five seconds'),
  namespaceInOutage: {
    page: 'reference/admission.md',
    sentence: 'An Eviction has no labels, so the webhook can only select namespaces.',
  },
  forgedDuringStop: guards('A forged review can start a hook early, but only for a pod that must go anyway'),
  // Waits that need a person
  personLetsCrashedPodGo: guards('Without a queried port, any container may be the game.'),
  personLetsSilentPodGo: guards('A running server that gives no count is kept'),
});
