import { expect, test } from 'vitest';
import { buildChangePatch } from '../../../core/claims/matches.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { applyPatch } from '../../../test/model/writes.ts';
import { aClaimedPod } from '../../../test/support/fixtures/claims.ts';
import { FakeCluster } from '../../../test/support/fixtures/fake-cluster.ts';
import { NOW } from '../../../test/support/fixtures/pods.ts';
import { Claimant } from './claimant.ts';

test('a join that waits for a full log gets the room of entries that expire meanwhile', async () => {
  const [client, pod] = [new FakeCluster(), aClaimedPod('r1').build()];
  const claims = Array.from({ length: 1_400 }, (_, index) => ({ id: 'x'.repeat(50) + index }));
  client.put('pods', applyPatch(pod, buildChangePatch(pod, { claims, unclaims: [] }, NOW)));
  let nowMs = NOW + 128_000;
  const claimant = new Claimant({
    ...{ client, listPods: () => client.all<Pod>('pods'), readHolders: async () => [], random: () => 0 },
    nowMs: () => nowMs,
    async sleep(ms) {
      nowMs += ms;
    },
  });
  expect(await claimant.claim({ id: 'late', mayJoin: true })).toMatchObject({ isNew: true });
  expect(nowMs).toBeGreaterThan(NOW + 130_000);
});
