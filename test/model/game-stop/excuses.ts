/** Every exception to the promises of this model. */
import { Excuses } from '../excuses.ts';

const on = (page: string) => (sentence: string) => ({ page: `reference/${page}.md`, sentence });
const stopping = on('stopping-a-game');
const players = on('players');
const hooks = on('lifecycle-hooks');
const fleets = on('fleets');
const admission = on('admission');
const updates = on('pod-updates');

export const excuses = new Excuses({
  // Players, claims and hooks
  drainCap: admission(
    'Once the cap has passed, Holdfast refuses no eviction from that node, and waits for no claim, hook or player.',
  ),
  capUnknown: admission('While it cannot read the pod, its Node or that Lease, it refuses the eviction'),
  // Players
  annotated: stopping('Annotate the pod with `holdfast.dev/allow-removal=true`.'),
  waived: stopping("A skip or a deadline covers all containers of the pod's update"),
  overdue: players('At the limit, your hook runs once more, and then the game is stopped.'),
  joinedAfterLastCheck: stopping('Somebody who joins between the last check and SIGTERM is cut off.'),
  silentOnLostNode: stopping('its node is not Ready, and it has reported no player for 30 seconds.'),
  silentAfterShutdown: stopping('or it has called `Shutdown`, and it has reported no player for 30 seconds.'),
  halfRestarted: stopping(
    "An update has restarted some of the pod's containers, and no player has been counted since.",
  ),
  relayLooksLikeGame: hooks('The game is the container with a port of `spec.hostPorts`'),
  failsOwnProbe: stopping(
    'Its own readiness or startup probe has failed for 30 seconds, it has given no count for as long, and its last answer, if any, had no player.',
  ),
  countNotStored: players('If that write fails, and the game gives no further answer, the player stays unknown.'),
  // Claims
  claimExpired: fleets('The claim is `claimSeconds` old, and then the pre-delete hook succeeds.'),
  evictedFromLostNode: admission('is on a node that is gone or not Ready, unless its game still reports players;'),
  hostPortExited: fleets('The containers with its host ports exit, and will not restart.'),
  // Hooks
  laterStep: stopping('pre-update, or else pre-delete; only if it finds a player'),
  idleOnLostNode: fleets(
    'Holdfast deletes them without a hook, and only if they are spent or to stay within `maxPods`.',
  ),
  hookOfGameThatIsDown: hooks('If no metric gets an answer, Holdfast bypasses the hook.'),
  hookOutlastsFix: hooks('An update or a revert waits at most 30 seconds, and proceeds even if the hook fails.'),
  hookOutOfReach: hooks(
    "An eviction runs no hook for a game that has exited, and a fleet's cleanup none for one that is down.",
  ),
  hookOverdue: players(
    "The limit also ends a hook's own `players` metric, and a hook that gets no answer from a silent server.",
  ),
  hookFailsAtDeadline: players(
    'A hook that has failed gets one last attempt, and the game is stopped even if that fails.',
  ),
  hookAfterShutdown: on('agones-sdk')('Holdfast then bypasses a hook that gets no answer.'),
  hookOfFailedPod: fleets(
    "Holdfast bypasses that hook if it gets no answer, or if it fails while the game's container is not ready.",
  ),
  hookBeforeStart: hooks('In a Pending pod, a hook runs only if the game has started.'),
  hookInPendingPod: hooks('It is bypassed there if neither it nor `spec.players` gets an answer.'),
  // The pace of a rollout
  returnToStable: players('A return to the stable revision is never held.'),
  unprovenOnLostNode: players('A rollout is not held by a pod without a Ready node'),
  unprovenAfterShutdown: players('a game that exits after a match'),
  silentBeforeUpdate: players('a server that was silent before its update'),
  startingInBusyFleet: players(
    'there a new pod holds the rollout only if it has not answered two minutes after its containers have started.',
  ),
  behindFirstBatch: players('A server that has not answered then holds the rollout only when it is overdue'),
  changeNotInCache: updates(
    'Holdfast reads pods from a cache, and so may act before it sees that another pod has failed or is gone.',
  ),
  fullFleetKeepsGames: players('An update that would stop no game waits there until a server is empty.'),
  // The budget and the readiness gate
  budgetOfFleet: fleets('An update keeps `replicas - maxUnavailable` pods free, or as few as half of that'),
  gateDisabled: updates('`disableReadinessGate: true`, which patches pods while they stay in their Services.'),
  slicesUnknown: updates(
    'While it cannot watch Services or EndpointSlices, it waits three to four seconds from `Ready` instead.',
  ),
  gateOfHotPatch: updates('It does not close the readiness gate.'),
  // Waits that need a person
  personDeletesExitedPod: on('workloads')(
    'Outside a fleet, a pod that keeps running after a container has exited for good needs attention: delete it.',
  ),
  personDeletesSilentPod: players('If its game hangs, run the command in that message.'),
});
