/** The labels and annotations that a game has set, until its pod shows them. */
import { invalid, quote, requireLabel } from '../allocator/refusals.ts';
import type { Metadata } from '../core/claims/agones-view.ts';
import { preconditions } from '../core/pods/in-place/patches.ts';
import { isLabelKey } from '../core/util/label-syntax.ts';
import { AGONES_SDK_PREFIX } from '../crds/api.ts';
import type { Pod } from '../crds/kubernetes.ts';

/** For the keys and values of each field. A pod that is too large could no longer be claimed or retired. */
export const MAX_METADATA_BYTES = 32_768;

const FIELDS = ['labels', 'annotations'] as const;

export class PendingMetadata implements Metadata {
  labels: Record<string, string> = {};
  annotations: Record<string, string> = {};

  /** @throws ConnectError */
  set(pod: Pod, field: keyof Metadata, name: string, value: string): void {
    const key = AGONES_SDK_PREFIX + name;
    if (!isLabelKey(key)) throw invalid('key', `${quote(key)} is not a valid key`);
    if (field === 'labels') requireLabel(key, value, 'value');
    const all = Object.entries({ ...pod.metadata[field], ...this[field], [key]: value });
    if (
      Buffer.byteLength(
        all
          .filter(([each]) => each.startsWith(AGONES_SDK_PREFIX))
          .flat()
          .join(''),
      ) > MAX_METADATA_BYTES
    )
      throw invalid('value', `a game's ${field} may have at most ${MAX_METADATA_BYTES} bytes together`);
    // A patch with another value may be on its way.
    if (key in this[field] || pod.metadata[field]?.[key] !== value) this[field][key] = value;
  }

  /** Forgets what the pod has. */
  observe({ metadata }: Pod): void {
    for (const field of FIELDS)
      this[field] = Object.fromEntries(
        Object.entries(this[field]).filter(([key, value]) => metadata[field]?.[key] !== value),
      );
  }

  /** The precondition keeps a late patch from restoring an old value. */
  planPatch(pod: Pod): object | undefined {
    if (FIELDS.every((field) => Object.keys(this[field]).length === 0)) return undefined;
    return { metadata: { ...preconditions(pod), labels: { ...this.labels }, annotations: { ...this.annotations } } };
  }
}
