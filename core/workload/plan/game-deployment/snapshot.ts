/** What a plan for a GameDeployment starts from: pods without places, counted. */
import type { GameDeployment } from '../../../../crds/game-deployment.ts';
import { type IndexRequest, indexRequestOf } from '../../../pods/pod-index.ts';
import { batchLimit } from '../create-batch.ts';
import { partitionInForce, resolveNumbers } from '../limits.ts';
import { isDown, isHalfWay, isOnLostNode, type PodView } from '../pod-view.ts';
import { assess, type Situation } from '../snapshot.ts';
import type { PlanInput } from '../types.ts';
import { toBeUpdated } from '../updates.ts';
import { misnumbered, withoutPlace } from './indexes.ts';

export interface DeploymentSituation extends Situation {
  input: PlanInput<GameDeployment>;
  /** Active pods that the user wants gone, whatever `replicas` says (decision 26). */
  listed: ReadonlySet<PodView>;
  /** Active pods without an index of their own, which pods with one are to replace. */
  misnumbered: ReadonlySet<PodView>;
  /** Extra pods that the update may use now; pods that go for another reason are none of its business. */
  surge: number;
  /** The numbers that pods are given, where the user asks for them. */
  indexing: IndexRequest;
}

/** They go whatever `replicas` says: those that the user names, and those that lack an index. */
export const replacedOf = ({ listed, misnumbered }: DeploymentSituation): ReadonlySet<PodView> =>
  listed.size + misnumbered.size === 0 ? NO_PODS : new Set([...listed, ...misnumbered]);

const NO_PODS: ReadonlySet<PodView> = new Set();

/** Old pods that the partition gives up. */
export const beyondPartition = ({ old, numbers }: Pick<Situation, 'old' | 'numbers'>): number =>
  Math.max(0, old.length - numbers.partition);

/** Extra pods that may be used now: for the update unless it is paused, and in place of pods that are to be replaced. */
export const usableSurge = ({ isPaused, surge, listed, misnumbered, numbers }: DeploymentSituation): number =>
  Math.min(numbers.maxSurge, (isPaused ? 0 : surge) + listed.size + misnumbered.size);

function listedPods({ active }: Situation, podsToDelete: readonly string[] = []): ReadonlySet<PodView> {
  const names = new Set(podsToDelete);
  return new Set(names.size === 0 ? [] : active.filter(({ name }) => names.has(name)));
}

/**
 * While the first pods come batch by batch, none stays old where all stable ones are broken or lost: the next batch would wait for
 * them for ever under a partition that keeps them (decision 12 gives a first creation no steps).
 */
function keptOld({ input, active, old, numbers, isPaused, stable }: Situation): number {
  const isInBatches = Number.isFinite(batchLimit(input, active));
  if (isPaused || !isInBatches) return numbers.partition;
  const mayServe = (view: PodView) => view.revision === stable && !isDown(view) && !isOnLostNode(view);
  return old.some(mayServe) ? numbers.partition : 0;
}

export function assessDeployment(input: PlanInput): DeploymentSituation {
  const { spec } = input.workload;
  const partition = partitionInForce(input);
  const assessed = assess(input, { numbers: resolveNumbers(spec, partition), partition });
  const numbers = { ...assessed.numbers, partition: keptOld(assessed) };
  const situation = { ...assessed, numbers };
  const listed = listedPods(situation, spec.scaleStrategy?.podsToDelete);
  const indexing = indexRequestOf(input.workload, numbers.replicas);
  const leaving = new Set([...listed, ...withoutPlace({ active: situation.active, indexing, listed })]);
  const staying = leaving.size === 0 ? situation.old : situation.old.filter((view) => !leaving.has(view));
  const beyond = Math.min(beyondPartition({ old: staying, numbers }), toBeUpdated(situation, staying).length);
  const halfWay = situation.underWay.filter((view) => view.revision === situation.target && isHalfWay(view));
  const surge = situation.isByHand ? 0 : Math.min(numbers.maxSurge, beyond + halfWay.length);
  const numbered = { ...situation, input, listed, indexing, surge };
  return { ...numbered, misnumbered: misnumbered(numbered) };
}
