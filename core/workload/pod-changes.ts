/** Collects what waves do to pods while a rollout is open, until a signal takes it to that rollout's notes. */
import { mergePodChanges, POD_VERBS, type PodChange, type PodVerb, toPodChange } from '../rollout/pod-changes.ts';
import type { RolloutView } from '../rollout/types.ts';
import type { Move } from './plan/types.ts';
import type { WorkloadState } from './state.ts';

/** An in-place update has several moves, and only the one that changes the pod's revision counts. */
function verbOf(move: Move): PodVerb | undefined {
  if (move.act === 'create') return 'created';
  if (move.act === 'delete') return 'deleted';
  if (move.act === 'patch-metadata') return 'relabeled';
  if (move.act === 'close-gate') return move.thenPatch ? 'updated' : undefined;
  if (move.act !== 'patch-images' || move.keepsRevision) return undefined;
  return move.isReload ? 'reloaded' : move.isHot ? 'hot-patched' : 'updated';
}

/** `view` is that of the rollout under which the moves were applied. */
export function addPodChanges(changes: PodChange[], applied: Move[], view: RolloutView | null): PodChange[] {
  if (view === null || view.phase === 'Completed') return changes;
  const step = view.phase === 'Aborted' || view.release?.isReturning ? 'return' : view.stepIndex;
  const namesOf = (verb: PodVerb): string[] => applied.filter((move) => verbOf(move) === verb).map(({ pod }) => pod);
  return mergePodChanges([...changes, ...POD_VERBS.map((verb) => toPodChange(step, verb, namesOf(verb)))]);
}

export function recordPodChanges({ rollout }: WorkloadState, changes: PodChange[] | undefined): void {
  if (rollout?.isOpen && changes) rollout.pods = mergePodChanges([...(rollout.pods ?? []), ...changes]);
}

/** Returns the field for a signal, and forgets the changes. */
export function takePodChanges({ rollout }: WorkloadState): { pods?: PodChange[] } {
  const pods = rollout?.pods;
  delete rollout?.pods;
  return pods ? { pods } : {};
}
