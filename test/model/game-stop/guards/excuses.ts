/** The exceptions to a guard's promises, besides those that it shares with game workloads. */
import { Excuses } from '../../excuses.ts';

export const guardExcuses = new Excuses({
  // Players and hooks
  notLabeled: 'A guard protects a new pod from deletion only once the controller has labeled it.',
  hookMissingAtDeadline: 'That happens even if its hook fails, gets no answer or lacks its HookTemplate.',
  // Refusals
  labelOutlastsGuard: 'If you delete a guard while Holdfast is down, its pods stay protected',
  selectorLingers: "A pod that a guard's new selector leaves out stays protected for five seconds.",
  namespaceInOutage: 'While the admission server is down, every eviction fails in a namespace',
  forgedDuringStop: 'Anyone who reaches the admission server can start the hook of a pod that must stop anyway.',
  // Waits that need a person
  personLetsCrashedPodGo: 'so can a pod in which one container has exited and another still runs',
  personLetsSilentPodGo: 'A running server that gives no count stays until you force its restart.',
});
