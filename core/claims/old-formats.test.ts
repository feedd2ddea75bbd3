import { expect, it } from 'vitest';
import { CLAIM_LABEL, JOINS_ANNOTATION, OWN_CLAIM_PREFIXES } from '../../crds/api.ts';
import { aClaimedPod } from '../../test/support/fixtures/claims.ts';
import { NOW } from '../../test/support/fixtures/pods.ts';
import { hasHolder } from './joins.ts';
import { planOffer } from './offer.ts';

it.each(['allocated', 'reserved'] as const)(
  'joins that a sidecar of 0.7.0 has left do not hold its %s pod',
  (state) => {
    const pod = aClaimedPod('r1')
      .annotated({ [JOINS_ANNOTATION]: 'match join' })
      .build();
    const id = OWN_CLAIM_PREFIXES[state] + pod.metadata.uid;
    pod.metadata.labels![CLAIM_LABEL] = id;
    expect([id, 'match', 'join'].filter((each) => hasHolder(pod, each))).toEqual([id]);
    expect(planOffer({ pod, nowMs: NOW })).toMatchObject({ metadata: { annotations: { [JOINS_ANNOTATION]: null } } });
  },
);
