/**
 * Label syntax validation. An invalid label is rejected at apply time, because the API server would otherwise reject
 * every pod, revision and list request that uses it.
 */
import { z } from 'zod';
import { LABEL_KEY_PATTERN, LABEL_VALUE_PATTERN, MAX_DNS_NAME } from './api.ts';
import { withRules } from './rule.ts';

const KEY = new RegExp(LABEL_KEY_PATTERN);
const VALUE = new RegExp(LABEL_VALUE_PATTERN);

const KEY_MESSAGE =
  'The key of a label must be at most 63 letters, digits, -, _ and ., such as tier, optionally prefixed with a DNS name and a slash.';

const isLabelKey = (key: string): boolean => KEY.test(key) && key.indexOf('/') <= MAX_DNS_NAME;

const isKeyInCel = (key: string): string =>
  `${key}.matches(r'${LABEL_KEY_PATTERN}') && ${key}.indexOf('/') <= ${MAX_DNS_NAME}`;

export const labelKey = withRules(z.string().min(1).max(317), [
  { cel: isKeyInCel('self'), message: KEY_MESSAGE, reason: 'FieldValueInvalid', isValid: isLabelKey },
]);

export const labelValue = withRules(z.string().max(63), [
  {
    cel: `self.matches(r'${LABEL_VALUE_PATTERN}')`,
    message:
      'The value of a label must contain only letters, digits, -, _ and ., and must start and end with a letter or digit unless it is empty.',
    reason: 'FieldValueInvalid',
    isValid: (value) => VALUE.test(value),
  },
]);

/** Keys are validated by a rule on the map, because a structural schema cannot constrain them directly. */
const mapOf = (value: z.ZodType<string>) =>
  withRules(z.record(z.string(), value).meta({ maxProperties: 64 }), [
    {
      cel: `self.all(key, ${isKeyInCel('key')})`,
      message: KEY_MESSAGE,
      reason: 'FieldValueInvalid',
      isValid: (labels) => Object.keys(labels).every(isLabelKey),
    },
  ]);

export const labelMap = mapOf(labelValue);

/** Without the default, the API server would drop `ring:`, and select more. Built-in kinds also read it as `ring: ""`. */
export const selectedLabels = mapOf(labelValue.default(''));
