/**
 * Validates labels and object names as the API server does. The CRDs use the same patterns (crds/label.ts), but objects
 * stored under a less strict CRD may contain invalid values.
 */
import { DNS_NAME_PATTERN, LABEL_KEY_PATTERN, LABEL_VALUE_PATTERN, MAX_DNS_NAME } from '../../crds/api.ts';

const KEY = new RegExp(LABEL_KEY_PATTERN);
const VALUE = new RegExp(LABEL_VALUE_PATTERN);
const OBJECT_NAME = new RegExp(DNS_NAME_PATTERN);

export const isLabelKey = (key: string): boolean => KEY.test(key) && key.indexOf('/') <= MAX_DNS_NAME;

/** Unlike a label's, its prefix may have capital letters. */
export const isAnnotationKey = (key: string): boolean => isLabelKey(key.toLowerCase());

/** Takes `unknown` because a less strict CRD may have allowed values that are not strings. */
export const isLabelValue = (value: unknown): value is string => typeof value === 'string' && VALUE.test(value);

/** Drops the labels that the API server would reject. */
export const validLabels = (labels: Readonly<Record<string, unknown>> = {}): Record<string, string> =>
  Object.fromEntries(
    Object.entries(labels).filter((entry): entry is [string, string] => isLabelKey(entry[0]) && isLabelValue(entry[1])),
  );

/** Whether this is a valid ControllerRevision name. The value of a pod's revision label may not be one. */
export const isRevisionName = (name: string): boolean => OBJECT_NAME.test(name) && name.length <= MAX_DNS_NAME;
