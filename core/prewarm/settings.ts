/** Reads a workload's prewarm annotations. */
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { truncateText } from '../util/truncate.ts';
import type { PullSettings } from './types.ts';

/** Any value opts in, as with the BCS webhook. */
export const PREWARM_ANNOTATION = 'imageloader.webhook.bkbcs.tencent.com';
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

/** Returns the settings, or a message that names the invalid annotation. */
export function parsePrewarmSettings({ metadata: { annotations = {} } }: KubernetesObject): PullSettings | string {
  const invalid = (key: string, rule: string): string =>
    `metadata.annotations["${key}"] is ${JSON.stringify(truncateText(annotations[key] ?? '', 64))}: must be ${rule}`;
  const onFailure = annotations[FAILURE_ANNOTATION] ?? DEFAULT_SETTINGS.onFailure;
  if (onFailure !== 'pause' && onFailure !== 'continue') return invalid(FAILURE_ANNOTATION, 'pause or continue');
  const settings: PullSettings = { ...DEFAULT_SETTINGS, onFailure };
  for (const { field, key, max } of NUMBERS) {
    const text = annotations[key];
    if (text === undefined) continue;
    if (!/^[1-9]\d*$/.test(text) || Number(text) > max) return invalid(key, `a whole number from 1 to ${max}`);
    settings[field] = Number(text);
  }
  return settings;
}
