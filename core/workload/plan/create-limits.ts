/**
 * Bounds the creates of one plan, so that its cost and the workflow's state depend on the pods that exist and not on
 * `replicas`.
 */
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { PlanInput, UnresolvedWrite } from './types.ts';

/** No wave holds more moves than this. */
export const MAX_CREATES = 1_000;

/** The workflow tracks each rejected name until it is created, and more attempts would probably be rejected too. */
export const MAX_REJECTED_CREATES = 100;

type Input = PlanInput<GameWorkload>;

export const isRejectedCreate = ({ act, outcome }: UnresolvedWrite): boolean =>
  act === 'create' && outcome === 'refused';

export const getRejectedCreateNames = ({ unresolved }: Input): string[] =>
  unresolved.filter(isRejectedCreate).map(({ pod }) => pod);

export const getCreateLimit = ({ unresolved }: Input): number =>
  unresolved.some(isRejectedCreate) ? MAX_REJECTED_CREATES : MAX_CREATES;

/** A pod that has disappeared since the last rejection may have freed quota, so it ends the backoff. */
export const isPodGoneSinceRejection = ({ podCount = 0 }: Input['backOff'], currentPodCount: number): boolean =>
  currentPodCount < podCount;
