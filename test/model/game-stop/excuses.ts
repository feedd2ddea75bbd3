/** Every exception to the promises of this model. */
import { Excuses } from '../excuses.ts';

export const excuses = new Excuses({
  // Players, claims and hooks
  drainCap: 'After `maxDrainSeconds`, a drain waits for no player, match or hook.',
  capUnknown: 'An eviction is refused while Holdfast cannot read the pod, its Node or its own record',
  // Players
  annotated: 'You can force a stop.',
  waived: 'You can force a stop.',
  overdue: 'After `maxWaitSeconds`, a game is stopped with its players.',
  joinedAfterLastCheck: 'Players are disconnected if they join between the last count and SIGTERM',
  silentOnLostNode: 'On a node that is not Ready, only players that were reported in the last 30 seconds',
  silentAfterShutdown: 'A game that has not answered for 30 seconds counts as empty if it has called `Shutdown`.',
  halfRestarted: 'a game that does not answer in between counts as empty, unless players were counted',
  relayLooksLikeGame: "If a proxy container that has the game's ports is down",
  failsOwnProbe: 'A game also counts as empty if it has failed its own probe and given no count for 30 seconds',
  countNotStored: 'If Holdfast cannot record a count on the pod, and the game never answers again',
  // Claims
  claimExpired: 'A match can be ended once its claim has expired',
  evictedFromLostNode: 'An eviction there ignores claims, and gives the hook one attempt.',
  hostPortExited: 'or once its containers with host ports have exited for good.',
  // Hooks
  hookSkipped: 'You can stop a game without its hook, even in the middle of a save.',
  laterStep:
    'An update in several steps runs the hook before the first, and again only if it has counted a player since.',
  idleOnLostNode: 'a fleet removes unclaimed pods without their hook.',
  hookOfGameThatIsDown: 'is skipped if it gets no answer.',
  hookOutlastsFix: 'An update waits only 30 seconds for the hook of a game that is down or fails its probe',
  hookOutOfReach: 'If a game has not started, keeps crashing or has exited, its hook may not run',
  hookOverdue: 'That happens even if its hook fails, gets no answer or lacks its HookTemplate.',
  hookFailsAtDeadline: 'That happens even if its hook fails',
  hookAfterShutdown: 'Its hook is then skipped if it gets no answer.',
  hookOfFailedPod: 'A fleet deletes a failed pod if its hook gets no answer, or fails while the game is not ready.',
  hookBeforeStart: 'If a game has not started, keeps crashing or has exited, its hook may not run',
  hookInPendingPod: 'A Pending pod whose game has never answered counts as not started.',
  // The pace of a rollout
  returnToStable: 'A return to the stable revision continues even if its servers do not answer.',
  unprovenOnLostNode: 'A rollout does not wait for a server whose node is not Ready',
  unprovenAfterShutdown: 'that has exited after its match',
  silentBeforeUpdate: 'or that gave no count before its update.',
  startingInBusyFleet: 'In a fleet with running matches, it waits only for one that takes two minutes.',
  behindFirstBatch: 'a rollout waits for a starting server only if it takes twice the usual time.',
  changeNotInCache: 'Holdfast may update a pod just after another has failed',
  fullFleetKeepsGames: 'In a fleet at `maxPods`, an update that restarts no game',
  // The budget and the readiness gate. `FreePodBudget` checks what a fleet must keep instead, and has no excuse.
  budgetOfFleet: "A busy fleet's update can leave fewer free servers than `replicas - maxUnavailable`",
  gateDisabled: 'Services still send traffic to a restarting pod if you disable the readiness gate',
  slicesUnknown: 'or 1 to 2 seconds later if Holdfast cannot watch them.',
  gateOfHotPatch: 'or use a hot patch without its loader sidecar.',
  // Images
  pullPodRefused: 'Where pull pods are refused, servers stop without waiting for their images.',
  downBeforePull: 'A server that is down already does not wait for a pull.',
  // Waits that need a person
  personDeletesExitedPod: 'so can a pod in which one container has exited and another still runs',
  personDeletesSilentPod: 'A running server that gives no count stays until you force its restart.',
});
