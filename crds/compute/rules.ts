/** Validation rules shared by the compute schemas. */
import { z } from 'zod';
import { DNS_NAME_PATTERN, MAX_DNS_NAME } from '../api.ts';
import { type Rule, withRules } from '../rule.ts';

/** A string that must match `pattern`, which must be valid in both JavaScript and RE2. */
export function matching(pattern: string, maxLength: number, message: string): z.ZodString {
  const isValid = (value: string): boolean => new RegExp(pattern).test(value);
  const cel = `self.matches(r'${pattern}')`;
  return withRules(z.string().max(maxLength), [{ cel, message, reason: 'FieldValueInvalid', isValid }]);
}

export const isSame = (now: string, before: string): string =>
  `has(${now}) ? has(${before}) && ${now} == ${before} : !has(${before})`;

/** A rule for the parent object, because a rule on the field would not run when the field is added or removed. */
export function immutable(field: string): Rule<unknown> {
  return {
    cel: isSame(`self.${field}`, `oldSelf.${field}`),
    message: `The field ${field} is immutable.`,
    reason: 'FieldValueInvalid',
    fieldPath: `.${field}`,
  };
}

export const dnsName = matching(
  DNS_NAME_PATTERN,
  MAX_DNS_NAME,
  'The name must contain only lower case letters, digits, - and dots.',
);

export const secretKey = matching(
  '^[-._a-zA-Z0-9]+$',
  253,
  'The key must contain only letters, digits, -, _ and dots.',
);
