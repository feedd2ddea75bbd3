/** Lets the checkpoint of a wave that deletes pods also store the creates that replace them (docs/adr/0006). */
import type { GameDeployment } from '../../../../crds/game-deployment.ts';
import { parseIndexRequest } from '../../../pods/pod-index.ts';
import type { Allowance } from '../../../rollout/types.ts';
import { canonicalJson } from '../../../util/canonical-json.ts';
import { generatePodNames } from '../pod-names.ts';
import type { IssuedPod, Move } from '../types.ts';
import { toIssuedPod } from '../unresolved-writes.ts';

interface Wave {
  moves: Move[];
  partition: number;
  allowance: Allowance | null;
  seed: string;
}

/** After a crash, any missing pod may get a reserved name and its revision. So all new pods must be alike. */
export function reserveNames(workload: GameDeployment, { moves, partition, allowance, seed }: Wave): IssuedPod[] {
  const { fleet, hostPorts } = workload.spec;
  if (allowance?.paused !== false || partition > 0 || fleet || hostPorts) return [];
  if (parseIndexRequest(workload, 0).kind !== 'none') return [];
  const { length } = moves.filter((move) => move.act === 'delete' && move.cause === 'update');
  const names = generatePodNames(workload.metadata.name, length, new Set(moves.map(({ pod }) => pod)), seed);
  return names.map((pod) => ({ pod, revision: allowance.revision }));
}

/** Returns the wave under the reserved names, or undefined unless it consists of such creates. A retry keeps its name. */
export function useReservedNames(moves: Move[], reserved: IssuedPod[], issued: IssuedPod[]): Move[] | undefined {
  const renamed = moves.map((move, index) => ({ ...move, pod: reserved[index]?.pod ?? '' }));
  const isReserved = (move: Move, index: number): boolean =>
    move.act === 'create' && canonicalJson(toIssuedPod(move)) === canonicalJson(reserved[index] ?? {});
  const isRetry = ({ pod }: Move): boolean => issued.some((each) => each.pod === pod);
  return renamed.every(isReserved) && !moves.some(isRetry) ? renamed : undefined;
}
