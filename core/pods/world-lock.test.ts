import { expect, test } from 'vitest';
import { aLockedPod, LOCK_CASES } from '../../test/support/fixtures/world-locks.ts';
import { holds } from './world-lock.ts';
import { listWorlds } from './worlds.ts';

test.each(LOCK_CASES)('whether a lock keeps out a pod with %s', (_, draft, isHeld) => {
  expect(listWorlds(draft.spec).some((world) => holds(aLockedPod(), draft, world))).toBe(isHeld);
});
