/** What `spec.players` adds to a preview. Nobody joins in it, and players leave only a server that waits for them. */
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { isOccupiedOrSilent, mayHavePlayers, playerStateOf, withPlayerState } from '../pods/player-state.ts';
import { isActive } from '../pods/predicates.ts';
import { truncateList } from '../util/truncate.ts';
import type { PlanInput } from '../workload/plan/types.ts';
import { withOffer } from './claims.ts';
import type { PreviewStep, WorkloadPreview } from './types.ts';

type Input = PlanInput<GameWorkload>;

const MAX_NAMED_PODS = 3;

/** Labels, claims and releases the pods as the leader does right after the apply. One that was never asked counts as empty. */
export function withPlayerLabels(input: Input): Input {
  const { workload, nowMs } = input;
  const pods = input.pods.map((pod) => {
    const state = playerStateOf(pod);
    const labeled = withPlayerState(pod, workload.spec.players && (state ?? 'empty'));
    return isOccupiedOrSilent(state) ? withOffer(labeled, input, nowMs) : labeled;
  });
  return { ...input, pods };
}

/** A change that runs no hook, such as a reload, waits for nobody. */
export function findAwaitedServers({ pods }: Input, steps: PreviewStep[]): WorkloadPreview['waitsForPlayers'] {
  const guarded = new Set(steps.flatMap((step) => step.pods).flatMap((group) => (group.hookBefore ? group.pods : [])));
  const [occupied = [], silent = []] = ['occupied', 'silent'].map((state) =>
    pods
      .filter((pod) => playerStateOf(pod) === state && mayHavePlayers(pod) && guarded.has(pod.metadata.name))
      .map(({ metadata }) => metadata.name),
  );
  return occupied.length + silent.length === 0 ? undefined : { occupied, silent };
}

/** `stored` are the pods as they are before the apply. */
export function warnAboutPlayers({ spec }: GameWorkload, stored: Pod[]): string[] {
  const pods = stored.filter(isActive);
  if (spec.players !== undefined) {
    const unasked = pods.filter((pod) => playerStateOf(pod) === undefined).length;
    if (unasked === 0) return [];
    return [
      `Holdfast has not yet asked ${unasked} of the servers for their players, so it may take them in another order, and wait. One that does not answer becomes unavailable.`,
    ];
  }
  const exposed = pods.filter(mayHavePlayers).map(({ metadata }) => metadata.name);
  if (exposed.length === 0) return [];
  return [
    `Without spec.players, only a hook of your own waits for the players on ${truncateList(exposed, MAX_NAMED_PODS)}.`,
  ];
}
