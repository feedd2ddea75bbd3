/** The labels and annotations that a game has set, until its pod shows them. */

import { COPIED_CLAIMS_ANNOTATION, formatClaimKey, type Metadata, parseMetadata } from '../../core/claims/data.ts';
import { isJoined } from '../../core/claims/joins.ts';
import { listClaims, type StoredClaim } from '../../core/claims/matches.ts';
import { isLabelKey } from '../../core/util/label-syntax.ts';
import { AGONES_SDK_PREFIX } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { invalid, quote, requireLabel } from '../agones-protocol/refusals.ts';

/** For the keys and values of each field. A pod that is too large could no longer be claimed or retired. */
const MAX_METADATA_BYTES = 32_768;

const FIELDS = ['labels', 'annotations'] as const;

export class PendingMetadata implements Metadata {
  labels: Record<string, string> = {};
  annotations: Record<string, string> = {};
  #sentAtVersion: string | undefined;
  /** The latest match that was copied, and the pod's record of copies at that time. */
  #lastCopy: { id: string; metadata: Metadata; onPod: string | undefined } | undefined;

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

  /** Takes over the keys of a new match that the game can set too, so that the later write wins. */
  copyFrom(pod: Pod, match: StoredClaim): void {
    const onPod = pod.metadata.annotations?.[COPIED_CLAIMS_ANNOTATION];
    const copied = (this.annotations[COPIED_CLAIMS_ANNOTATION] ?? onPod)?.split(' ') ?? [];
    const metadata = parseMetadata(match);
    const entries = FIELDS.flatMap((field) =>
      Object.entries(metadata[field]).map(([key, value]) => ({ field, key, value })),
    ).filter(({ key }) => key.startsWith(AGONES_SDK_PREFIX));
    if (entries.length === 0 || copied.includes(formatClaimKey(match))) return;
    // Until a copy is written, each join carries its keys along. They must not undo what the game has set since.
    const last = this.#lastCopy;
    const carried = isJoined(pod) && last?.id === match.id && last.onPod === onPod ? last.metadata : undefined;
    try {
      for (const { field, key, value } of entries)
        if (carried?.[field][key] !== value) this.set(pod, field, key.slice(AGONES_SDK_PREFIX.length), value);
    } catch {
      // A value that the pod cannot take stays in the claim.
      return;
    }
    this.#lastCopy = { id: match.id, metadata, onPod };
    const held = listClaims(pod).map(formatClaimKey);
    this.annotations[COPIED_CLAIMS_ANNOTATION] = [
      ...copied.filter((key) => held.includes(key)),
      formatClaimKey(match),
    ].join(' ');
  }

  /** The fields for a patch of this version. */
  planWrite({ metadata }: Pod): Metadata {
    this.#sentAtVersion = metadata.resourceVersion;
    return { labels: { ...this.labels }, annotations: { ...this.annotations } };
  }

  /** Forgets what the pod has, unless a late patch with other values could still apply. */
  observe({ metadata }: Pod): void {
    if (metadata.resourceVersion === this.#sentAtVersion) return;
    for (const field of FIELDS)
      this[field] = Object.fromEntries(
        Object.entries(this[field]).filter(([key, value]) => metadata[field]?.[key] !== value),
      );
  }

  isWrittenTo({ metadata }: Pod): boolean {
    return FIELDS.every((field) =>
      Object.entries(this[field]).every(([key, value]) => metadata[field]?.[key] === value),
    );
  }
}
