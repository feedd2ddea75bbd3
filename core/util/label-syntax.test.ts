/** The same cases also check the CRD schemas, which use the same patterns. */
import { describe, expect, it } from 'vitest';
import { labelKey, labelMap, labelValue } from '../../crds/label.ts';
import { isLabelKey, isLabelValue, isRevisionName, validLabels } from './label-syntax.ts';

const KEYS: [key: string, isValid: boolean][] = [
  ['app', true],
  ['App_2.x-y', true],
  ['example.com/app', true],
  [`${'p'.repeat(253)}/${'n'.repeat(63)}`, true],
  [`${'p'.repeat(254)}/n`, false],
  ['n'.repeat(64), false],
  ['', false],
  ['-app', false],
  ['app.', false],
  ['a b', false],
  ['Example.com/app', false],
  ['a..b/app', false],
  ['/app', false],
  ['a/', false],
  ['a/b/c', false],
  ['app\n', false],
];

const VALUES: [value: string, isValid: boolean][] = [
  ['', true],
  ['v1', true],
  ['V1.2_3-x', true],
  ['v'.repeat(63), true],
  ['v'.repeat(64), false],
  ['v1+build', false],
  ['a/b', false],
  ['-a', false],
  ['a.', false],
  ['a b', false],
  ['a\n', false],
  ['ä', false],
];

describe('a label', () => {
  it.each(KEYS)('key %j: %s', (key, isValid) => {
    expect(isLabelKey(key)).toBe(isValid);
    expect(labelKey.safeParse(key).success).toBe(isValid);
    expect(labelMap.safeParse({ [key]: 'x' }).success).toBe(isValid);
  });

  it.each(VALUES)('value %j: %s', (value, isValid) => {
    expect(isLabelValue(value)).toBe(isValid);
    expect(labelValue.safeParse(value).success).toBe(isValid);
    expect(labelMap.safeParse({ app: value }).success).toBe(isValid);
  });

  it('is dropped by validLabels if it is invalid', () => {
    expect(validLabels({ app: 'lobby', version: 'v1+build', 'a b': 'x', number: 1, none: null })).toEqual({
      app: 'lobby',
    });
    expect(validLabels()).toEqual({});
  });
});

it.each([
  ['lobby-6fd4', true],
  ['lobby.eu-6fd4', true],
  ['Lobby-6fd4', false],
  ['lobby_6fd4', false],
  ['lobby-.x', false],
  ['', false],
  ['a'.repeat(254), false],
])('%j is a valid revision name: %s', (name, isValid) => {
  expect(isRevisionName(name)).toBe(isValid);
});
