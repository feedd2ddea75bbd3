/** Reads a workload's prewarm annotations. */
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { truncateText } from '../util/truncate.ts';
import type { PullSettings } from './types.ts';

/** Any value opts in, as with the BCS webhook. */
export const PREWARM_ANNOTATION = 'imageloader.webhook.bkbcs.tencent.com';
/** With `false`, a server does not wait for its node to pull. */
export const SWITCH_ANNOTATION = 'holdfast.dev/prewarm';
export const FAILURE_ANNOTATION = 'holdfast.dev/prewarm-failure';
export const PARALLELISM_ANNOTATION = 'holdfast.dev/prewarm-parallelism';
export const TIMEOUT_ANNOTATION = 'holdfast.dev/prewarm-timeout-seconds';

export const DEFAULT_SETTINGS: PullSettings = { parallelism: 10, timeoutSeconds: 600, attempts: 3, onFailure: 'pause' };

const NUMBERS = [
  { field: 'parallelism', key: PARALLELISM_ANNOTATION, max: 100 },
  { field: 'timeoutSeconds', key: TIMEOUT_ANNOTATION, max: 86_400 },
] as const;

export const isOptedIn = ({ metadata }: KubernetesObject): boolean =>
  metadata.annotations?.[PREWARM_ANNOTATION] !== undefined;

export const isTurnedOff = ({ metadata }: KubernetesObject): boolean =>
  metadata.annotations?.[SWITCH_ANNOTATION] === 'false';

export const ignoresFailures = ({ metadata }: KubernetesObject): boolean =>
  metadata.annotations?.[FAILURE_ANNOTATION] === 'continue';

/** Returns the settings, or a message that names the invalid annotation. */
export function parsePrewarmSettings(
  { metadata: { annotations = {} } }: KubernetesObject,
  defaults: PullSettings = DEFAULT_SETTINGS,
): PullSettings | string {
  const invalid = (key: string, rule: string): string =>
    `metadata.annotations["${key}"] is ${JSON.stringify(truncateText(annotations[key] ?? '', 64))}: must be ${rule}`;
  if (!['true', 'false'].includes(annotations[SWITCH_ANNOTATION] ?? 'true'))
    return invalid(SWITCH_ANNOTATION, 'true or false');
  const onFailure = annotations[FAILURE_ANNOTATION] ?? DEFAULT_SETTINGS.onFailure;
  if (onFailure !== 'pause' && onFailure !== 'continue') return invalid(FAILURE_ANNOTATION, 'pause or continue');
  const settings: PullSettings = { ...defaults, onFailure };
  for (const { field, key, max } of NUMBERS) {
    const text = annotations[key];
    if (text === undefined) continue;
    if (!/^[1-9]\d*$/.test(text) || Number(text) > max) return invalid(key, `a whole number from 1 to ${max}`);
    settings[field] = Number(text);
  }
  return settings;
}
