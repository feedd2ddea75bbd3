/** The exceptions to a guard's promises, besides those that it shares with game workloads. */
import { Excuses } from '../../excuses.ts';

export const guardExcuses = new Excuses({
  // Players and hooks
  newGuard: 'A new guard protects nothing until the controller has seen it.',
  worldNotLocked: 'A second server can start on a world whose pod the controller has yet to label.',
  hookMissingAtDeadline: 'That happens even if its hook fails, gets no answer or lacks its HookTemplate.',
  // Refusals
  guardOutlastsDeletion: 'If you delete a guard while Holdfast is down, its pods stay protected',
  selectorLingers: "A pod that a guard's new selector leaves out stays protected for five seconds.",
  forgedDuringStop: 'Anyone who reaches the admission server can start the hook of a pod that must stop anyway.',
  // Waits that need a person
  personLetsCrashedPodGo: 'so can a pod in which one container has exited and another still runs',
  personLetsSilentPodGo: 'A running server that gives no count stays until you force its restart.',
});
