/** Which servers are protected, and who stops them, in each of the two models. */
import { GUARD_LABEL } from '../../../../crds/api.ts';
import type { Cluster } from '../guards/cluster.ts';
import type { Holdfast } from '../holdfast.ts';
import type { World } from '../world.ts';
import type { Witness } from './stops.ts';

export function watchWorkload({ api, draw }: World, holdfast: Holdfast): Witness {
  const { acts } = holdfast;
  const hasProtection =
    draw.kind === 'fleet' || [draw.players, draw.preDelete, draw.preUpdate].some((each) => each !== 'none');
  return {
    isProtected: ({ metadata }) =>
      hasProtection &&
      metadata.labels?.app !== undefined &&
      metadata.ownerReferences?.[0]?.uid === holdfast.workload.metadata.uid,
    findOrigin({ metadata }, isRequest) {
      if (!isRequest || acts.acting === undefined || acts.isUnreviewed) return undefined;
      if (acts.acting !== 'eviction') return 'plan';
      return api.strangers.has(metadata.uid) ? undefined : 'review';
    },
  };
}

/** A new guard protects nothing until the leader has seen it. */
export const watchGuard = (cluster: Cluster): Witness => ({
  isProtected: ({ metadata }) => cluster.guard !== undefined && metadata.labels?.[GUARD_LABEL] !== undefined,
  findOrigin({ metadata }, isRequest) {
    const isReviewed = cluster.removing === metadata.name ? !cluster.isUnreviewed : isRequest;
    return isReviewed ? 'review' : undefined;
  },
});
