/** The matches of a fleet's revisions since the canary got its share. The leader stores them on the canary's ControllerRevision. */
import type { IntOrString, KubernetesObject } from '../../crds/kubernetes.ts';
import { fieldsOf, parseObject } from '../util/plain-json.ts';
import { mapEntries, toAmount } from './values.ts';

export const TALLY_ANNOTATION = 'holdfast.dev/matches';

interface RevisionTally {
  started: number;
  /** Of those, the ones whose end was seen, and their total length. */
  ended: number;
  seconds: number;
}

/** Printed by `holdfast get -o json`, so the names must not change. */
export interface Tally {
  share: string;
  since: string;
  revisions: Record<string, RevisionTally>;
  /** The matches that the canary got because the stable revision had no room. */
  overflows: number;
}

/** Undefined unless it is for this share. Whoever may edit the revision can write any text there. */
export function readTally(revision: KubernetesObject | undefined, share: IntOrString | undefined): Tally | undefined {
  const stored = parseObject(revision?.metadata.annotations?.[TALLY_ANNOTATION]);
  if (share === undefined || stored?.share !== String(share)) return undefined;
  const revisions = mapEntries(fieldsOf(stored.revisions), (each): RevisionTally => {
    const { started, ended, seconds } = fieldsOf(each);
    return { started: toAmount(started), ended: toAmount(ended), seconds: toAmount(seconds) };
  });
  return { share: stored.share, since: String(stored.since), revisions, overflows: toAmount(stored.overflows) };
}

/** The share of the revision's tally, if the revision has started no match with it. */
export function findUnusedShare(revision: KubernetesObject): string | undefined {
  const { share, revisions } = parseObject(revision.metadata.annotations?.[TALLY_ANNOTATION]) ?? {};
  const { started } = fieldsOf(fieldsOf(revisions)[revision.metadata.name]);
  return typeof share === 'string' && toAmount(started) === 0 ? share : undefined;
}
