import { expect, it } from 'vitest';
import { aWorkload, revision } from '../../test/support/fixtures/pods.ts';
import { aGameStatefulSet } from '../../test/support/fixtures/stateful-sets.ts';
import { STANDARD_INDEX_LABEL as INDEX, STANDARD_NAME_LABEL as NAME } from '../well-known-keys.ts';
import { shouldOrphanPod } from './adoption.ts';
import { findMissingStandardLabels, newPod } from './new-pod.ts';

it("only a GameStatefulSet's pod gets a StatefulSet's labels, and only those that it lacks", () => {
  const set = aGameStatefulSet();
  expect(findMissingStandardLabels(set, 'lobby-0')).toEqual({ [NAME]: 'lobby-0', [INDEX]: '0' });
  expect(findMissingStandardLabels(set, 'lobby-7', { [NAME]: 'lobby-7' })).toEqual({ [INDEX]: '7' });
  expect(findMissingStandardLabels(set, 'lobby-7', { [NAME]: 'lobby-7', [INDEX]: '' })).toBeUndefined();
  expect(findMissingStandardLabels(aWorkload(), 'lobby-7')).toBeUndefined();
});

it("a fleet's pod gets Agones' label with its name", () => {
  const fleet = aWorkload({ fleet: { maxPods: 2 } });
  expect(newPod(fleet, revision('r1', 1), 'lobby-a').metadata.labels).toMatchObject({
    'agones.dev/gameserver': 'lobby-a',
  });
  expect(findMissingStandardLabels(fleet, `${'x'.repeat(63)}-abcde`)).toEqual({
    'agones.dev/gameserver': `${'x'.repeat(57)}-abcde`,
  });
});

it("the template's own label wins", () => {
  const { template, ...rest } = revision('r1', 1);
  const own = { ...rest, template: { ...template, metadata: { labels: { [INDEX]: 'mine' } } } };
  expect(newPod(aGameStatefulSet(), own, 'lobby-2').metadata.labels).toMatchObject({
    [INDEX]: 'mine',
    [NAME]: 'lobby-2',
  });
});

it('a label that the selector rules out is left out', () => {
  const set = aGameStatefulSet({ selector: { matchExpressions: [{ key: NAME, operator: 'DoesNotExist' }] } });
  const pod = newPod(set, revision('r1', 1), 'lobby-2');
  expect([shouldOrphanPod(set, pod), pod.metadata.labels?.[INDEX]]).toEqual([false, '2']);
});
