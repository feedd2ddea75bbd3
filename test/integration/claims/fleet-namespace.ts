/** A namespace with the fleet `match`, and a claimant that is not an administrator. */
import { buildClaimPatch, buildUnclaimPatch, isClaimed, isFree } from '../../../core/claims/claim.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { PatchBody } from '../../../kubernetes/patches.ts';
import { pods as podType } from '../../../kubernetes/resource-types.ts';
import { retryOnConflict } from '../../../kubernetes/retry-on-conflict.ts';
import { createClaimant } from '../../support/claimant.ts';
import type { GameFixture } from '../game-deployment/fixture.ts';
import { imageOf } from '../game-deployment/game-namespace.ts';
import { gameDeployment, type ManifestOverrides } from '../game-deployment/manifests.ts';

export const nameOf = ({ metadata }: Pod): string => metadata.name;

export async function openFleet(fixture: GameFixture, overrides: ManifestOverrides, ...others: object[]) {
  const ns = await fixture.namespace('fleet');
  const { client } = await createClaimant(fixture.stack, ns.name);
  await ns.apply(...others, gameDeployment('match', { fleet: { maxPods: 50 }, ...overrides }));
  const patch = (pod: Pod, body: object) =>
    client.patch(podType, pod.metadata, { kind: 'merge', body: body as PatchBody });
  const listFree = async () => (await ns.pods()).filter(isFree);
  let claims = 0;
  return {
    ns,
    listFree,
    listClaimed: async () => (await ns.pods()).filter(isClaimed),
    /** Waits until the free pods are exactly these many of each image. */
    untilFree: (images: Record<string, number>) =>
      ns.eventually(`the free pods are ${JSON.stringify(images)}`, async () => {
        const free = await listFree();
        const wanted = Object.entries(images).flatMap(([image, count]) => Array<string>(count).fill(image));
        return free.map(imageOf).sort().join() === wanted.sort().join() && free;
      }) as Promise<Pod[]>,
    /** Like a matchmaker, tries again if it loses a race. */
    claim: (isWanted: (pod: Pod) => boolean = () => true) =>
      ns.eventually('a pod is claimed', async () => {
        const pod = (await listFree()).find(isWanted);
        return pod !== undefined && (await patch(pod, buildClaimPatch(pod, `match-${claims++}`, Date.now())));
      }) as Promise<Pod>,
    /** The leader may label the pod as outdated at any time. */
    unclaim: ({ metadata }: Pod) =>
      retryOnConflict(async () => {
        const pod = await client.get(podType, metadata);
        return await patch(pod, buildUnclaimPatch(pod));
      }),
    exit: (pod: Pod) =>
      ns.kubectl('patch', 'pod', nameOf(pod), '--subresource=status', '-p', '{"status":{"phase":"Succeeded"}}'),
    untilGone: (pod: Pod) =>
      ns.eventually(`${nameOf(pod)} is gone`, async () => !(await ns.pods()).map(nameOf).includes(nameOf(pod))),
    [Symbol.asyncDispose]: () => client.close(),
  };
}
