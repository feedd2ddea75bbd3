import { expect, test } from 'vitest';
import { LEADER_POD_REVISION_ANNOTATION, LEADER_VERSION_ANNOTATION } from '../../crds/api.ts';
import { readVersion } from '../version.ts';
import { compareRevision } from './lease.ts';

const OWN = readVersion();

test.each([
  ['held by the same pod template', 'a', OWN, 'abc', 'own'],
  ['released by it', '', OWN, 'abc', 'own'],
  ['held by another pod template', 'a', OWN, 'def', 'other'],
  ['held by a process outside the chart', 'a', OWN, undefined, 'other'],
  ['held by another version', 'a', '0.9.0 a', 'abc', 'other'],
  ['without a version', '', undefined, 'abc', 'other'],
])('a Lease that is %s', (_, holderIdentity, version, podRevision, expected) => {
  const annotations = {
    ...(version && { [LEADER_VERSION_ANNOTATION]: version }),
    ...(podRevision && { [LEADER_POD_REVISION_ANNOTATION]: podRevision }),
  };
  const spec = { holderIdentity, renewTime: '2026-01-01T00:00:00.000000Z' };
  expect(compareRevision({ metadata: { name: 'holdfast', annotations }, spec }, 'abc')).toBe(expected);
});

test('a new Lease has no revision', () => {
  expect(compareRevision({ metadata: { name: 'holdfast' }, spec: {} }, '')).toBeUndefined();
});
