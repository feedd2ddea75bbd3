import { expect, test } from 'vitest';
import { pruneProtectionFor } from './prune-protection.ts';

const SYNC = 'argocd.argoproj.io/sync-options';
const COMPARE = 'argocd.argoproj.io/compare-options';

test('a protected object needs no further write', () => {
  const protection = pruneProtectionFor({});
  expect(protection).toEqual({ [SYNC]: 'Prune=false,Delete=false', [COMPARE]: 'IgnoreExtraneous' });
  expect(pruneProtectionFor(protection)).toEqual({});
});

test("a user's own options stay", () => {
  const own = { [SYNC]: 'Replace=true, Prune=confirm', [COMPARE]: 'IgnoreExtraneous' };
  expect(pruneProtectionFor(own)).toEqual({ [SYNC]: 'Replace=true, Prune=confirm,Delete=false' });
});

test('an object that is in Git is left to Git', () => {
  expect(pruneProtectionFor({ 'argocd.argoproj.io/tracking-id': 'shop:/PersistentVolumeClaim:shop/data' })).toEqual({});
});
