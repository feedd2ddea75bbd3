/**
 * Tells the rules that Holdfast may write from those in which the user gives the canary Service everything. At weight 100
 * they look alike, so the record lists the user's from then until weight 0 has settled.
 */
import type { Route, Service } from '../../../crds/gateway.ts';
import { canonicalJson } from '../../util/canonical-json.ts';
import { shortHash } from '../../util/hash.ts';
import { readFixedRules } from '../old-formats.ts';
import type { TrafficRecord } from '../rollout-record.ts';
import { findPairs, type Pair, type ServiceNames } from './routes.ts';
import { pinOf } from './selectors.ts';

export interface Rules {
  /** The rules whose weights Holdfast writes. */
  pairs: Pair[];
  /** Identifies the others. */
  fixed: string[];
  /** A rule of `pairs` may have weight 100. */
  isListNeeded: boolean;
}

/** A position would name another rule once the user has inserted one. */
const idOf = ({ route, rule }: Pair): string =>
  shortHash(canonicalJson([route.kind, route.metadata.name, route.spec?.rules?.[rule]?.matches ?? null]));

const isOneSided = ({ stable, canary }: Pair): boolean => stable.weight === 0 && canary.weight > 0;

export function findRules(
  { services, routes }: { services: readonly Service[]; routes: readonly Route[] },
  names: ServiceNames,
  stored: TrafficRecord | undefined,
): Rules {
  const all = findPairs(routes, names);
  // A restore from a backup drops the record, and leaves the canary Service pinned. Weight 0 is the safe guess then.
  const isPinned = services.some(
    (service) => service.metadata.name === names.canaryService && pinOf(service) !== undefined,
  );
  const guessed = isPinned ? [] : undefined;
  const listed = stored ? readFixedRules(stored) : guessed;
  const isFixed = (pair: Pair): boolean => (listed ? listed.includes(idOf(pair)) : isOneSided(pair));
  return {
    pairs: all.filter((pair) => !isFixed(pair)),
    fixed: all.filter((pair) => isFixed(pair) && isOneSided(pair)).map(idOf),
    isListNeeded: listed !== undefined,
  };
}
