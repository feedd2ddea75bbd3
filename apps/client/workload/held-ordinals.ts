/** Describes a GameStatefulSet's held and named ordinals, for `holdfast get` and the dashboard. */

import { ordinalPodName } from '../../../core/pods/ordinals.ts';
import { printable } from '../../../core/util/printable.ts';
import { truncateList } from '../../../core/util/truncate.ts';
import type { Rollout } from '../overview/rollout.ts';
import type { WorkloadView } from './view.ts';

const MAX_NAMED_PODS = 10;

/** Such as `zone-1, zone-2 at zone-7d4f; zone-9 without a pod so far`. */
export function describeHolds({ metadata, status }: WorkloadView): string | undefined {
  const groups = [...Map.groupBy(status?.heldOrdinals ?? [], ({ revision }) => revision)].map(([revision, holds]) => {
    const pods = truncateList(holds, MAX_NAMED_PODS, ({ ordinal }) => ordinalPodName(metadata.name, ordinal));
    return `${pods} ${revision === undefined ? 'without a pod so far' : `at ${printable(revision)}`}`;
  });
  return groups.join('; ') || undefined;
}

/** By pod name. A hold outranks a step, which then leaves the ordinal out. */
export function describeZones({ workload: { metadata, status }, steps }: Rollout): Map<string, string> {
  const toEntry = (ordinal: number, text: string): [string, string] => [ordinalPodName(metadata.name, ordinal), text];
  const named = steps.flatMap(({ ordinals = [] }, index) =>
    ordinals.map((each) => toEntry(each, `Named in step ${index}`)),
  );
  return new Map([...named.reverse(), ...(status?.heldOrdinals ?? []).map(({ ordinal }) => toEntry(ordinal, 'Held'))]);
}
