/** Schemas shared by several kinds. Each is bounded, to keep the API server's CEL cost estimate low. */
import { z } from 'zod';
import { MAX_REPLICAS } from './api.ts';
import type { IntOrString } from './kubernetes.ts';
import { withRules } from './rule.ts';

export const count = z.int32().min(0);

export const portNumber = z.int32().min(1).max(65_535);

export const objectName = z.string().min(1).max(253);

const DNS_LABEL = '^[a-z0-9]([-a-z0-9]*[a-z0-9])?$';

/** Returns a CEL expression that tests whether the CEL expression `value` is a DNS label. */
export const isDnsLabelInCel = (value: string): string => `${value}.matches(r'${DNS_LABEL}')`;

export const isDnsLabel = (value: string): boolean => new RegExp(DNS_LABEL).test(value);

/** An RFC 1123 label, as required for volume names. */
export const dnsLabel = withRules(z.string().min(1).max(63), [
  {
    cel: isDnsLabelInCel('self'),
    message:
      'The name must contain only lower case letters, digits and -, and must start and end with a letter or digit.',
    reason: 'FieldValueInvalid',
    isValid: isDnsLabel,
  },
]);

/** RFC 3339. Kept as a string, so that objects remain plain JSON. */
export const timestamp = z.string().max(64).meta({ format: 'date-time' });

const DURATION = String.raw`^\+?(0|(([0-9]+\.?[0-9]*|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h))+)$`;

/** A non-negative Go duration, such as `90s` or `1h30m`. An empty string means unset, as it does for BCS. */
export const duration = withRules(z.string().max(64), [
  {
    cel: `self == '' || self.matches(r'${DURATION}')`,
    message: 'A duration must be a number with a unit, such as 30s, 500ms or 1h30m.',
    reason: 'FieldValueInvalid',
    isValid: (text) => text === '' || new RegExp(DURATION).test(text),
  },
]);

/**
 * Seconds, which may be quoted, or a Go duration. The rule converts the value instead of matching it, which would
 * exceed the cost budget inside a list (see `intOrCappedPercentInList`). `||` ignores the conversion that fails.
 */
export const secondsOrDuration: z.ZodType<IntOrString, IntOrString> = withRules(
  z.union([z.int32(), z.string().max(64)]),
  [
    {
      cel: "int(self) >= 0 || duration(self) >= duration('0s')",
      message: 'The value must be a number of seconds or a duration in s, m or h, such as 300, 5m or 1h30m.',
      reason: 'FieldValueInvalid',
      isValid: (value) => /^\+?[0-9]+$/.test(String(value)) || new RegExp(DURATION).test(String(value)),
    },
  ],
);

const PERCENT = '^[0-9]+%$';
const PERCENT_MESSAGE = 'The value must be a count from 0 up or a percentage, such as 2 or 25%.';

/** A count or a percentage. The percentage may exceed 100%, as `maxSurge` may. */
export const intOrPercent = intOrString(PERCENT, PERCENT_MESSAGE);

/**
 * A number of pods up to `MAX_REPLICAS`, or a percentage up to 9999%. The bounds are not CEL rules, because API servers
 * before 1.33 also apply those to status writes, and an object stored with a larger value would get no status.
 */
export const podsOrPercent = intOrString(
  PERCENT,
  PERCENT_MESSAGE,
  z.union([z.int32().max(MAX_REPLICAS), z.string().max('9999%'.length)]),
);

const CAPPED_PERCENT = '^0*([0-9]{1,2}|100)%$';

/** A count, or a percentage of at most 100%. */
export const intOrCappedPercent = intOrString(
  CAPPED_PERCENT,
  'The value must be a count from 0 up or a percentage from 0% to 100%, such as 2 or 25%.',
);

/**
 * `intOrCappedPercent` for list items, validated without CEL. API servers before 1.34 ignore the `maxLength` of an
 * int-or-string when they estimate a rule's cost, so any rule on one inside a list exceeds the cost budget and the CRD
 * is rejected.
 */
export const intOrCappedPercentInList: z.ZodType<IntOrString, IntOrString> = z.union([
  count,
  z.string().max(12).regex(new RegExp(CAPPED_PERCENT)),
]);

/** The same without 0 and 0%. */
export const positiveIntOrPercentInList: z.ZodType<IntOrString, IntOrString> = z.union([
  z.int32().min(1),
  z
    .string()
    .max(12)
    .regex(/^0*([1-9][0-9]?|100)%$/),
]);

function intOrString(
  pattern: string,
  message: string,
  bounded: z.ZodType<IntOrString, IntOrString> = z.union([z.int32(), z.string().max(12)]),
): z.ZodType<IntOrString, IntOrString> {
  return withRules(bounded, [
    {
      cel: `type(self) == int ? self >= 0 : self.matches(r'${pattern}')`,
      message,
      reason: 'FieldValueInvalid',
      isValid: (value) => (typeof value === 'number' ? value >= 0 : new RegExp(pattern).test(value)),
    },
  ]);
}

/** A list of type `map`: `key` must be unique, and server-side apply merges items by it. */
export function listByKey<S extends z.ZodType<Record<Key, unknown>>, Key extends string>(item: S, key: Key) {
  return z
    .array(item)
    .superRefine((items, context) => {
      for (const [index, value] of items.entries()) {
        if (items.findIndex((other) => other[key] === value[key]) === index) continue;
        context.addIssue({ code: 'custom', message: `Another item has the same ${key}.`, path: [index], input: value });
      }
    })
    .meta({ 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': [key] });
}

export const observedGeneration = z
  .int()
  .min(-1)
  .optional()
  .describe('The `metadata.generation` that this status describes, or -1 before the first reconcile.');

/** The port is optional. */
export const hostAndPort = z
  .string()
  .max(259)
  .regex(/^([A-Za-z0-9_.-]+|\[[0-9A-Fa-f:.]+\])(:[0-9]{1,5})?$/);
