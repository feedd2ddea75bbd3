/**
 * Totals that include the pods which a sample omits (docs/adr/0046-plan-a-sample.md). `found` is what a rule has selected
 * from the input's pods. That rule must accept every pod at rest that has the role.
 */
import { getPodIndex } from '../../pods/pod-index.ts';
import type { Role } from './omitted-pods.ts';
import type { PodView } from './pod-view.ts';
import type { PlanInput } from './types.ts';

type AllPods = Pick<PlanInput, 'pods' | 'issued' | 'omitted'>;
export type Taken<T> = Pick<ReadonlySet<T>, 'has'>;

export const countTotal = ({ omitted }: AllPods, role: Role, found: readonly unknown[]): number =>
  found.length + (omitted?.count(role) ?? 0);

export function countByRevision({ omitted }: AllPods, role: Role, found: readonly PodView[]): Map<string, number> {
  const counts = new Map<string, number>();
  for (const { revision, size } of omitted?.groupsIn(role) ?? [])
    counts.set(revision, (counts.get(revision) ?? 0) + size);
  for (const { revision } of found) counts.set(revision, (counts.get(revision) ?? 0) + 1);
  return counts;
}

/** `found` has the node or the zone of each pod. */
export function countByDomain({ omitted }: AllPods, kind: 'nodes' | 'zones', found: string[]): Map<string, number> {
  const counts = new Map<string, number>();
  for (const domain of found) counts.set(domain, (counts.get(domain) ?? omitted?.[kind].count(domain) ?? 0) + 1);
  return counts;
}

export const countPortUsers = ({ omitted }: AllPods, port: number, found: readonly unknown[] = []): number =>
  found.length + (omitted?.ports.count(port) ?? 0);

function unite<T>(values: T[], others: Taken<T> | undefined): Taken<T> {
  const own = new Set(values);
  return { has: (value) => own.has(value) || others?.has(value) === true };
}

export const hasPod = ({ omitted }: AllPods, uid: string, found: Taken<string>): boolean =>
  found.has(uid) || omitted?.has(uid) === true;

export const getTakenNames = ({ pods, issued, omitted }: AllPods, reserved: string[] = []): Taken<string> =>
  unite([...pods.map(({ metadata }) => metadata.name), ...issued.map(({ pod }) => pod), ...reserved], omitted?.names);

/** An issued name holds its index even before its pod is observed. */
export const getTakenIndexes = ({ pods, issued, omitted }: AllPods): Taken<number> =>
  unite([...pods.map(getPodIndex), ...issued.map(({ index }) => index)], omitted?.indexes);
