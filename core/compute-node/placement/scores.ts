/** Ranks the clusters in which a VM fits. */
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { Candidate } from '../../../crds/compute/compute-node-status.ts';
import { fnv32 } from '../../util/hash.ts';
import { type ClusterFit, compareNames } from './cluster-fit.ts';
import { percentOf } from './load.ts';

const BALANCE_WEIGHT = 3;
const HEADROOM_WEIGHT = 2;
const ANTI_AFFINITY_WEIGHT = 3;

export interface ScoredCluster extends ClusterFit {
  score: number;
  /** The terms of the score, as text. */
  terms: string;
}

/** Best first. */
export function rankClusters(vm: ComputeNode, fits: readonly ClusterFit[]): ScoredCluster[] {
  const smallestGroup = Math.min(...fits.map(({ groupSize }) => groupSize));
  // Rendezvous hashing: equal clusters get equal numbers of VMs, and a retry makes the same choice.
  const hash = ({ cluster }: ClusterFit): number => fnv32(`${cluster.name}/${vm.metadata.uid}`);
  return fits
    .map((fit) => scoreCluster(vm, fit, smallestGroup))
    .sort(
      (a, b) =>
        a.failureIndex - b.failureIndex ||
        b.score - a.score ||
        hash(b) - hash(a) ||
        compareNames(a.cluster.name, b.cluster.name),
    );
}

/** Each term is from 0 to 100 before it is weighted. */
function scoreCluster({ spec }: ComputeNode, fit: ClusterFit, smallestGroup: number): ScoredCluster {
  const terms: [name: string, points: number][] = [
    ['balance', BALANCE_WEIGHT * (100 - percentOf(fit.best.load, 'imbalance'))],
    ['headroom', HEADROOM_WEIGHT * (100 - percentOf(fit.load, 'fullness'))],
    ['weight', fit.cluster.weight],
  ];
  if (spec.placement?.antiAffinityGroup !== undefined)
    terms.push(['anti-affinity', ANTI_AFFINITY_WEIGHT * (fit.groupSize === smallestGroup ? 100 : 0)]);
  const score = terms.reduce((sum, [, points]) => sum + points, 0);
  return { ...fit, score, terms: terms.map((term) => term.join(' ')).join(' + ') };
}

export function toCandidate(scored: ScoredCluster, isSelected: boolean): Candidate {
  const { cluster, best, score, terms } = scored;
  if (!isSelected && scored.failureIndex >= 0)
    return {
      cluster: cluster.name,
      reason: 'FailedBefore',
      message: 'the VM fits only on nodes in status.failedNodes',
    };
  const numa = best.numaNode === undefined ? '' : `, NUMA node ${best.numaNode}`;
  const reason = isSelected ? 'Selected' : 'LowerScore';
  return { cluster: cluster.name, score, reason, message: `node ${best.node}${numa}: ${terms}` };
}
