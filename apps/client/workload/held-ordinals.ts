/** Describes a GameStatefulSet's held and named ordinals, for `holdfast get` and the dashboard. */

import { describeOrdinals } from '../../../core/pods/held-ordinals.ts';
import { ordinalPodName } from '../../../core/pods/ordinals.ts';
import type { Rollout } from '../overview/rollout.ts';
import type { WorkloadView } from './view.ts';

export const describeHolds = ({ metadata, status }: WorkloadView): string | undefined =>
  describeOrdinals(metadata.name, status?.heldOrdinals);

/** With the revisions that an abort returns them to. */
export const describeReleased = ({ metadata, status }: WorkloadView): string | undefined =>
  describeOrdinals(metadata.name, status?.releasedOrdinals);

/** By pod name. A hold outranks a step, which then leaves the ordinal out. */
export function describeZones({ workload: { metadata, status }, steps }: Rollout): Map<string, string> {
  const toEntry = (ordinal: number, text: string): [string, string] => [ordinalPodName(metadata.name, ordinal), text];
  const named = steps.flatMap(({ ordinals = [] }, index) =>
    ordinals.map((each) => toEntry(each, `Named in step ${index}`)),
  );
  return new Map([...named.reverse(), ...(status?.heldOrdinals ?? []).map(({ ordinal }) => toEntry(ordinal, 'Held'))]);
}
