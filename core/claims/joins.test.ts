import { expect, it } from 'vitest';
import { CLAIM_LABEL, JOINS_ANNOTATION, OWN_CLAIM_PREFIXES } from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { aClaimedPod, aReleasedPod } from '../../test/support/fixtures/claims.ts';
import { NOW } from '../../test/support/fixtures/pods.ts';
import { buildWholePatch } from './joins.ts';
import { planOffer } from './offer.ts';

const UID = 'uid';
const OWN = OWN_CLAIM_PREFIXES.allocated + UID;

const claimedAs = (id: string, joins: string): Pod =>
  aClaimedPod('r1')
    .annotated({ [JOINS_ANNOTATION]: joins })
    .with(({ metadata }) => Object.assign(metadata, { uid: UID, labels: { ...metadata.labels, [CLAIM_LABEL]: id } }))
    .build();

const REMOVAL = { metadata: { annotations: { [JOINS_ANNOTATION]: null } } };

it('the leader removes the joins after a release of only the labels', () => {
  const pod = aReleasedPod('r1').annotated({ [JOINS_ANNOTATION]: 'match join' });
  expect(planOffer({ pod: pod.build(), nowMs: NOW })).toMatchObject(REMOVAL);
});

it("a game's own claim keeps its joins, even if somebody unclaims its ID", () => {
  const pod = claimedAs(OWN, `${OWN} join`);
  expect(planOffer({ pod, nowMs: NOW }) ?? {}).not.toMatchObject(REMOVAL);
  const { annotations } = buildWholePatch(pod, { claims: [], unclaims: [OWN] }, NOW, []).metadata;
  expect(annotations).toEqual({ [JOINS_ANNOTATION]: `${OWN} join` });
});
