/** Corrects and completes a row with what the leader's Lease says about its object. */
import { shortUidOf } from '../../../core/outcome/stale-statuses.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import { describeStaleness, type Freshness, findPlayers, findStaleness } from './freshness.ts';
import type { Row, Status } from './types.ts';
import { needsAttention } from './verdict.ts';

const DRAINING: Status = {
  tone: 'progressing',
  label: 'Draining',
  message: 'A pod is to be evicted or deleted, and its pre-delete hook has started',
};

/** Returns `row` itself if there is nothing to change. */
export function withFreshness<R extends Row>(row: R, object: KubernetesObject, freshness: Freshness): R {
  const { status } = row;
  const stale = findStaleness(freshness, object);
  if (stale === undefined) {
    const players = row.players ?? findPlayers(freshness, object);
    const counted = players === row.players ? row : { ...row, players };
    const isDraining = status.tone === 'healthy' && freshness.draining.has(shortUidOf(object));
    return isDraining ? { ...counted, status: DRAINING } : counted;
  }
  // In outage mode, the leader counts the pods itself.
  if (status.reason === stale.reason) return { ...row, stale };
  const withoutCounts = { ...row, stale, progress: undefined, claims: undefined, players: undefined };
  if (needsAttention(status))
    return { ...withoutCounts, status: { ...status, message: `${status.message}. ${describeStaleness(stale)}` } };
  const message = `${stale.message}. The last known state was ${status.label}`;
  return { ...withoutCounts, status: { ...stale, tone: 'waiting', label: 'Stale', message } };
}
