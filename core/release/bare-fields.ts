/**
 * Handles the safeguards of a stage that are written without a value, as in `pause:`. If such a field counted as unset,
 * a version would go through unchecked. So a bare `pause:` waits for `resume`, and the others block the release.
 */
import type { LabelSelector } from '../../crds/kubernetes.ts';
import type { Release } from '../../crds/release/release.ts';
import type { Stage } from '../../crds/release/stage.ts';
import type { ReleaseStatus } from '../../crds/release/status.ts';
import { listKeysWith } from '../util/bare-selectors.ts';
import { HELM_RELEASE_ANNOTATION, LAST_APPLIED_ANNOTATION } from '../well-known-keys.ts';
import { toleratesBareTerms } from './old-formats.ts';

const NEED_A_VALUE = ['selector', 'windows', 'hook'] as const;
const SAFEGUARDS = [...NEED_A_VALUE, 'pause'] as const;
const SELECTOR_FIELDS = ['matchLabels', 'matchExpressions'] as const;
const WINDOW_FIELDS = ['days', 'timeZone'] as const;

/**
 * Client-side apply removes nulls, even from nullable fields. This puts them back from the last-applied annotation,
 * unless the field has got a value since. Apply it to every Release that is read for its stages.
 */
export function restoreBareFields(release: Release): Release {
  const applied = readAppliedStages(release);
  if (applied.length === 0) return release;
  const stages = release.spec.stages.map((stage): Stage => {
    const written = applied.find((each) => each?.name === stage.name);
    const windows = stage.windows?.map((window, at) => withNulls(window, written?.windows?.[at], WINDOW_FIELDS));
    const selector = stage.selector && restoreSelector(stage.selector, written?.selector);
    return withNulls({ ...stage, ...(selector && { selector }), ...(windows && { windows }) }, written, SAFEGUARDS);
  });
  return { ...release, spec: { ...release.spec, stages } };
}

function restoreSelector(stored: NonNullable<Stage['selector']>, written: Stage['selector']): Stage['selector'] {
  const bare = listKeysWith(written?.matchLabels, null);
  const matchLabels = withNulls(stored.matchLabels ?? {}, written?.matchLabels, bare);
  return withNulls({ ...stored, ...(bare.length > 0 && { matchLabels }) }, written, SELECTOR_FIELDS);
}

function withNulls<T extends object>(stored: T, written: T | null | undefined, fields: readonly (keyof T)[]): T {
  const bare = fields.filter((field) => written?.[field] === null);
  return { ...Object.fromEntries(bare.map((field) => [field, null])), ...stored };
}

/** Empty unless the annotation has a null. Anyone can overwrite it, so it may have any content. */
function readAppliedStages({ metadata }: Release): (Stage | null)[] {
  const text = metadata.annotations?.[LAST_APPLIED_ANNOTATION];
  if (!text?.includes(':null')) return [];
  try {
    const { stages } = JSON.parse(text).spec;
    return Array.isArray(stages) ? stages : [];
  } catch {
    return [];
  }
}

export const pauseOf = ({ pause }: Stage): NonNullable<Stage['pause']> | undefined => (pause === null ? {} : pause);

/** Without the keys that have no value. */
export function selectorOf({ selector }: Stage): LabelSelector {
  const labels = Object.entries(selector?.matchLabels ?? {}).filter(
    (label): label is [string, string] => label[1] !== null,
  );
  return { matchLabels: Object.fromEntries(labels), matchExpressions: selector?.matchExpressions ?? [] };
}

/** A bare `matchLabels:` or `matchExpressions:` is accepted beside the other one, as templates often write them. */
function findBareTerm({ selector }: Stage): string | undefined {
  const [label] = listKeysWith(selector?.matchLabels, null);
  if (label !== undefined) return `selector.matchLabels.${label}`;
  const hasTerms = SELECTOR_FIELDS.some((each) => Object.keys(selector?.[each] ?? {}).length > 0);
  const field = hasTerms ? undefined : SELECTOR_FIELDS.find((each) => selector?.[each] === null);
  return field && `selector.${field}`;
}

export function findMissingValue(stage: Stage, index: number, status: ReleaseStatus = {}): string | undefined {
  const inWindows = (stage.windows ?? []).flatMap((window, at) =>
    WINDOW_FIELDS.filter((each) => window[each] === null).map((each) => `windows[${at}].${each}`),
  );
  const field =
    NEED_A_VALUE.find((each) => stage[each] === null) ??
    inWindows[0] ??
    (toleratesBareTerms(status) ? undefined : findBareTerm(stage));
  return field && `spec.stages[${index}].${field} has no value; give it one, or remove the key`;
}

/** Without server-side apply, Helm upgrades with a merge patch. That removes nulls and leaves no record of them. */
export function findPauseAtRisk({ metadata, spec }: Release): string | undefined {
  const index = spec.stages.findIndex(({ pause }) => pause === null);
  if (index < 0 || metadata.annotations?.[HELM_RELEASE_ANNOTATION] === undefined) return undefined;
  return `spec.stages[${index}].pause has no value, so a Helm upgrade without server-side apply can remove it; write "pause: {}"`;
}
