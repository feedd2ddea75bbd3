/** The labels and annotations that a game has set, until its pod shows them. */

import { COPIED_CLAIMS_ANNOTATION, formatClaimKey, type Metadata, parseMetadata } from '../../core/claims/data.ts';
import { isJoined } from '../../core/claims/joins.ts';
import { listClaims } from '../../core/claims/matches.ts';
import { isLabelKey } from '../../core/util/label-syntax.ts';
import { AGONES_SDK_PREFIX } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { invalid, quote, requireLabel } from '../agones-protocol/refusals.ts';
import type { Match } from './game.ts';

/** For the keys and values of each field. A pod that is too large could no longer be claimed or retired. */
const MAX_METADATA_BYTES = 32_768;

const FIELDS = ['labels', 'annotations'] as const;

const listSdkKeys = (metadata: Metadata): { field: keyof Metadata; key: string; value: string }[] =>
  FIELDS.flatMap((field) => Object.entries(metadata[field]).map(([key, value]) => ({ field, key, value }))).filter(
    ({ key }) => key.startsWith(AGONES_SDK_PREFIX),
  );

export class PendingMetadata implements Metadata {
  labels: Record<string, string> = {};
  annotations: Record<string, string> = {};
  #sentAtVersion: string | undefined;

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

  /** Takes over the keys of new matches that the game can set too, so that the later write wins. */
  copyFrom(pod: Pod, matches: readonly Match[]): void {
    const record = this.annotations[COPIED_CLAIMS_ANNOTATION] ?? pod.metadata.annotations?.[COPIED_CLAIMS_ANNOTATION];
    const copied = new Set(record?.split(' '));
    // The record of a joined claim names only the latest join that was copied.
    const from = isJoined(pod) ? matches.findLastIndex((match) => copied.has(formatClaimKey(match))) + 1 : 0;
    const added = matches.slice(from).filter((match) => !copied.has(formatClaimKey(match)));
    for (const match of added)
      try {
        for (const { field, key, value } of listSdkKeys(match.metadata))
          this.set(pod, field, key.slice(AGONES_SDK_PREFIX.length), value);
        copied.add(formatClaimKey(match));
      } catch {
        // A value that the pod cannot take stays in the claim.
      }
    // A join carries the keys of earlier ones along until their copy is written, even if it has none of its own.
    const held = listClaims(pod)
      .filter((claim) => listSdkKeys(parseMetadata(claim)).length > 0)
      .map(formatClaimKey);
    if (added.some((match) => held.includes(formatClaimKey(match))))
      this.annotations[COPIED_CLAIMS_ANNOTATION] = held.filter((key) => copied.has(key)).join(' ');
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
