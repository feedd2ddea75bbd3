import { expect, test } from 'vitest';
import { awaitedSnapshotOf, RESTORE_OF_ANNOTATION, RESTORED_ANNOTATION } from './listed.ts';

test('a restored claim awaits no snapshot, even if a GitOps tool has put the annotation back', () => {
  const awaitedWith = (annotations: Record<string, string>) =>
    awaitedSnapshotOf({ metadata: { name: 'data', annotations } });
  expect(awaitedWith({ [RESTORE_OF_ANNOTATION]: 'snapshot' })).toBe('snapshot');
  expect(awaitedWith({ [RESTORE_OF_ANNOTATION]: 'snapshot', [RESTORED_ANNOTATION]: 'true' })).toBeUndefined();
});
