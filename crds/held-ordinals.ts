/** The ordinals of a GameStatefulSet that sit out its rollouts. */

import { z } from 'zod';
import { MAX_ORDINALS } from './api.ts';
import { count } from './primitives.ts';

export const ordinalList = z.array(count).max(MAX_ORDINALS);

export const heldOrdinals = ordinalList
  .optional()
  .describe(
    'Ordinals that keep their revision, also when their pod is replaced. Rollouts, aborts and rollbacks complete ' +
      'without them. A scale-in waits at them, unless it is to 0. An ordinal that leaves the list is updated by a rollout.',
  );

const heldOrdinal = z.object({
  ordinal: count.describe('An ordinal from `spec.updateStrategy.heldOrdinals`.'),
  revision: z.string().max(253).optional().describe('The revision that it keeps. Absent until it has had a pod.'),
  blocksScaleIn: z.boolean().optional().describe('It has had a pod since it was last reserved or scaled to 0.'),
});

const releasedOrdinal = z.object({
  ordinal: count.describe('An ordinal that has left `spec.updateStrategy.heldOrdinals`.'),
  revision: z.string().max(253).describe('The revision that it had, and that an abort returns it to.'),
});

export const heldStatusFields = {
  heldOrdinals: z.array(heldOrdinal).max(MAX_ORDINALS).optional().describe('The held ordinals, in ascending order.'),
  releasedOrdinals: z
    .array(releasedOrdinal)
    .max(MAX_ORDINALS)
    .optional()
    .describe('The ordinals that were held, until a rollout has completed with them.'),
  releasedReplicas: count
    .optional()
    .describe('Number of active pods of `releasedOrdinals` that still have that revision.'),
  heldReplicas: count
    .optional()
    .describe('Number of active pods that are held at another revision than `updateRevision`.'),
};

export type HeldOrdinal = z.infer<typeof heldOrdinal>;
export type ReleasedOrdinal = z.infer<typeof releasedOrdinal>;
