import { expect, it } from 'vitest';
import type { LabelSelector, LabelSelectorRequirement } from '../../crds/kubernetes.ts';
import { aWorkload, templateOf } from '../../test/support/fixtures/pods.ts';
import { validateSelector } from './selector-validation.ts';

const MISMATCH = 'spec.template.metadata.labels: the selector would not match a pod, it requires';

const expression = (
  operator: LabelSelectorRequirement['operator'],
  values?: string[],
  key = 'tier',
): [LabelSelectorRequirement] => [values === undefined ? { key, operator } : { key, operator, values }];

it.each<[string, LabelSelector, Record<string, string> | undefined, string | undefined]>([
  ['matches', { matchLabels: { app: 'lobby' } }, { app: 'lobby' }, undefined],
  ['has a different label value', { matchLabels: { app: 'lobby' } }, { app: 'x' }, `${MISMATCH} the label app=lobby`],
  ['has no labels', { matchLabels: { app: 'lobby' } }, undefined, `${MISMATCH} the label app=lobby`],
  ['meets In', { matchExpressions: expression('In', ['a', 'b']) }, { tier: 'b' }, undefined],
  [
    'does not meet In',
    { matchExpressions: expression('In', ['a', 'b']) },
    { tier: 'c' },
    `${MISMATCH} a label tier that is one of a, b`,
  ],
  [
    'does not meet NotIn',
    { matchExpressions: expression('NotIn', ['a']) },
    { tier: 'a' },
    `${MISMATCH} no label tier that is one of a`,
  ],
  ['does not meet Exists', { matchExpressions: expression('Exists') }, { app: 'x' }, `${MISMATCH} a label tier`],
  [
    'does not meet DoesNotExist',
    { matchExpressions: expression('DoesNotExist') },
    { tier: '' },
    `${MISMATCH} no label tier`,
  ],
  [
    'is selected by an invalid label',
    { matchLabels: { version: 'v1+build' } },
    { version: 'v1+build' },
    'spec.selector.matchLabels: version=v1+build is not a valid label',
  ],
  [
    'is selected by an expression with an invalid key',
    { matchLabels: { app: 'lobby' }, matchExpressions: expression('DoesNotExist', undefined, 'a b') },
    { app: 'lobby' },
    'spec.selector.matchExpressions[0].key: a b is not a valid label key',
  ],
  [
    'is selected by an expression with an invalid value',
    { matchExpressions: expression('NotIn', ['a', 'b+']) },
    {},
    'spec.selector.matchExpressions[0].values: b+ is not a valid label value',
  ],
  [
    'is selected by NotIn without values',
    { matchExpressions: expression('NotIn', []) },
    {},
    'spec.selector.matchExpressions[0].values: NotIn needs at least one',
  ],
  [
    'is selected by Exists with values',
    { matchExpressions: [...expression('NotIn', ['a']), ...expression('Exists', ['a'])] },
    { tier: 'b' },
    'spec.selector.matchExpressions[1].values: Exists takes none',
  ],
])('a template that %s', (_title, selector, labels, want) => {
  const template = { ...templateOf('game:1'), metadata: labels === undefined ? {} : { labels } };
  expect(validateSelector(aWorkload({ selector, template }))).toBe(want);
});
