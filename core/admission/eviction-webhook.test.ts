import { expect, test } from 'vitest';
import type { Pod } from '../../crds/kubernetes.ts';
import { ALLOW_REMOVAL_ANNOTATION } from '../pods/stop-commands.ts';
import { isCoveredByEvictionWebhook } from './eviction-webhook.ts';

test.each([
  [{ namespace: 'games', name: 'holdfast-a' }, true],
  [{ namespace: 'operators', name: 'match-a' }, true],
  [{ namespace: 'operators', name: 'holdfast-a' }, false],
  [{ namespace: 'kube-system', name: 'match-a' }, false],
  [{ namespace: 'games', name: 'match-a', annotations: { [ALLOW_REMOVAL_ANNOTATION]: 'true' } }, false],
])('the pod %j is covered: %s', (metadata, isCovered) => {
  expect(isCoveredByEvictionWebhook({ metadata } as Pod, 'operators')).toBe(isCovered);
});
