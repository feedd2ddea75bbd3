import { expect, test } from 'vitest';
import { KEPT_SINCE_KEY, TRIAL_CLAIM, USED_PERCENT_ANNOTATION } from '../../../core/installation/trial-volume.ts';
import { WITHOUT_TEMPORAL_ANNOTATION } from '../../../crds/api.ts';
import { anObject, doctorContext, linesOf } from '../../../test/support/fixtures/doctor.ts';
import { checkTemporalVolume } from './temporal-volume.ts';

const SERVER = anObject('StatefulSet', 'operators/holdfast-temporal');

test.each([
  ['72', 100, 'false', /^ok: .* 72% full, and the audit reaches back 4d/],
  ['72', 5, 'false', /^warning: .* reaches back 5h .*storage.size to 10Gi/],
  ['95', 100, 'false', /^warning: .* 95% full/],
  [undefined, 0, 'false', /^skipped/],
  ['72', 100, 'true', /^warning: .* may be full .*kubectl patch pvc\/data-holdfast-temporal-0 .*"10Gi"/],
])('%s percent, %i hours, without Temporal: %s', async (percent, hours, isWithout, pattern) => {
  const claim = anObject('PersistentVolumeClaim', `operators/${TRIAL_CLAIM}`, {
    spec: { resources: { requests: { storage: '5Gi' } } },
  });
  const context = doctorContext([claim]);
  const since = new Date(context.nowMs - hours * 3_600_000).toISOString();
  if (percent) claim.metadata.annotations = { [USED_PERCENT_ANNOTATION]: percent, [KEPT_SINCE_KEY]: since };
  const leader = { metadata: { name: 'holdfast', annotations: { [WITHOUT_TEMPORAL_ANNOTATION]: isWithout } } };
  expect(linesOf(await checkTemporalVolume(context, SERVER, leader))).toEqual([expect.stringMatching(pattern)]);
});
