/** The label selector schema, and the rules that it must match the pod template. */
import { z } from 'zod';
import type { LabelSelector, LabelSelectorRequirement } from './kubernetes.ts';
import { labelKey, labelMap, labelValue, selectedLabels } from './label.ts';
import { type Rule, withRules } from './rule.ts';

const requirementShape = z.object({
  key: labelKey.describe('The label key that the requirement applies to.'),
  operator: z
    .enum(['In', 'NotIn', 'Exists', 'DoesNotExist'])
    .describe('Relation of the label to `values`: `In`, `NotIn`, `Exists` or `DoesNotExist`.'),
  values: z
    .array(labelValue)
    .max(256)
    .optional()
    .describe('Label values. Must be non-empty for `In` and `NotIn`, and empty for `Exists` and `DoesNotExist`.'),
});

const hasFittingValues: Rule<z.infer<typeof requirementShape>> = {
  cel: "(self.operator in ['In', 'NotIn']) == (has(self.values) && size(self.values) > 0)",
  message: 'In and NotIn need values; Exists and DoesNotExist take none.',
  reason: 'FieldValueInvalid',
  fieldPath: '.values',
  isValid: ({ operator, values = [] }) => (operator === 'In' || operator === 'NotIn') === values.length > 0,
};

const requirement = withRules(requirementShape, [hasFittingValues]);

const anyValue = z.string().max(63);
const anyRequirement = requirementShape.extend({
  key: z.string().min(1).max(317).describe('The label key that the requirement applies to.'),
  values: z.array(anyValue).max(256).optional().describe('Label values, for `In` and `NotIn`.'),
});

/**
 * For a selector that only Holdfast evaluates, where an invalid label just matches nothing. Inside a list, the rules for
 * the syntax of labels would exceed the CEL cost budget.
 */
export const objectSelectorSchema = z.object({
  matchLabels: z
    .record(z.string(), anyValue.default(''))
    .meta({ maxProperties: 64 })
    .optional()
    .describe('Labels that an object must have, with exactly these values.'),
  matchExpressions: z
    .array(withRules(anyRequirement, [hasFittingValues]))
    .max(64)
    .optional()
    .describe('Label requirements that an object must all meet, in addition to `matchLabels`.'),
});

/** It keeps keys that have no value, so that they can block a Release. */
export const stageSelectorSchema = z.object({
  matchLabels: z
    .record(z.string(), anyValue.nullable())
    .meta({ maxProperties: 64 })
    .nullish()
    .describe('Labels that a member must have, with exactly these values.'),
  matchExpressions: objectSelectorSchema.shape.matchExpressions
    .unwrap()
    .nullish()
    .describe('Label requirements that a member must all meet, in addition to `matchLabels`.'),
});

const POD_LABELS = 'Labels that a pod must have, with exactly these values.';

export const selectorShape = z.object({
  matchLabels: selectedLabels.optional().describe(POD_LABELS),
  matchExpressions: z
    .array(requirement)
    .max(64)
    .optional()
    .describe('Label requirements that a pod must all meet, in addition to `matchLabels`.'),
});

/** A default would change this immutable selector when an existing manifest is applied again. */
const workloadSelectorShape = selectorShape.extend({ matchLabels: labelMap.optional().describe(POD_LABELS) });

export const namesALabel: Rule<LabelSelector> = {
  cel: '(has(self.matchLabels) && size(self.matchLabels) > 0) || (has(self.matchExpressions) && size(self.matchExpressions) > 0)',
  message: 'The selector must name at least one label, because an empty one would select every pod of the namespace.',
  reason: 'FieldValueRequired',
  isValid: (selector) =>
    Object.keys(selector.matchLabels ?? {}).length > 0 || (selector.matchExpressions ?? []).length > 0,
};

export const selectorSchema = withRules(workloadSelectorShape, [
  namesALabel,
  {
    cel: 'self == oldSelf',
    message: 'The selector cannot be changed, because existing pods would be orphaned.',
    reason: 'FieldValueInvalid',
  },
]);

interface SelectorAndTemplate {
  selector: LabelSelector;
  template: { metadata?: { labels?: Record<string, string> } };
}

const LABELS = 'self.template.metadata.labels';
const HAS_LABELS = `has(self.template.metadata) && has(${LABELS})`;

const matchesLabels: Rule<SelectorAndTemplate> = {
  cel: [
    '!has(self.selector.matchLabels) || size(self.selector.matchLabels) == 0',
    `(${HAS_LABELS} && self.selector.matchLabels.all(key, key in ${LABELS} && ${LABELS}[key] == self.selector.matchLabels[key]))`,
  ].join(' || '),
  message: 'The labels of the template must contain every label of selector.matchLabels with the same value.',
  reason: 'FieldValueInvalid',
  fieldPath: '.template.metadata.labels',
  isValid: ({ selector, template }) =>
    Object.entries(selector.matchLabels ?? {}).every(([key, value]) => template.metadata?.labels?.[key] === value),
};

const HAS_KEY = `(${HAS_LABELS} && wanted.key in ${LABELS})`;
const IS_LISTED = `(${HAS_KEY} && has(wanted.values) && ${LABELS}[wanted.key] in wanted.values)`;
const IS_MET = [
  `wanted.operator == 'In' ? ${IS_LISTED}`,
  `wanted.operator == 'NotIn' ? !${IS_LISTED}`,
  `wanted.operator == 'Exists' ? ${HAS_KEY}`,
  `!${HAS_KEY}`,
].join(' : ');

const meetsExpressions: Rule<SelectorAndTemplate> = {
  cel: `!has(self.selector.matchExpressions) || self.selector.matchExpressions.all(wanted, ${IS_MET})`,
  message: 'The labels of the template must meet every requirement of selector.matchExpressions.',
  reason: 'FieldValueInvalid',
  fieldPath: '.template.metadata.labels',
  isValid: ({ selector, template }) =>
    (selector.matchExpressions ?? []).every((wanted) => isMet(wanted, template.metadata?.labels ?? {})),
};

function isMet({ key, operator, values = [] }: LabelSelectorRequirement, labels: Record<string, string>): boolean {
  const value = labels[key];
  if (operator === 'Exists' || operator === 'DoesNotExist') return (operator === 'Exists') === (value !== undefined);
  return (operator === 'In') === (value !== undefined && values.includes(value));
}

/**
 * Pods that do not match the selector would be orphaned. For objects stored without these rules, the controller reports
 * the mismatch when it validates the template.
 */
export const selectorMatchesTemplate: readonly Rule<SelectorAndTemplate>[] = [matchesLabels, meetsExpressions];
