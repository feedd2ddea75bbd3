import { expect, test } from 'vitest';
import { EVICTION_WEBHOOK } from '../../../crds/api.ts';
import { doctorContext } from '../../../test/support/fixtures/doctor.ts';
import type { DoctorContext } from './context.ts';
import { checkCertificate, checkWebhook } from './webhook.ts';

test('one webhook without a caBundle is a problem, and the fix covers the certificate Job', async () => {
  const service = { namespace: 'holdfast-system', name: 'holdfast-admission' };
  const webhooks = [
    { name: 'old', clientConfig: { service, caBundle: btoa('ca') } },
    { name: 'new', clientConfig: { service } },
  ];
  expect(await checkCertificate({} as DoctorContext, { metadata: { name: 'holdfast' }, webhooks })).toMatchObject([
    { status: 'problem', fix: expect.stringContaining('sync the whole application') },
  ]);
});

test.each([
  [EVICTION_WEBHOOK, 'evictions and deletions of game servers are refused'],
  ['hook-templates.holdfast.dev', 'requests pass without its review'],
])('without an endpoint for %s, %s', async (name, effect) => {
  const clientConfig = { service: { namespace: 'holdfast-system', name: 'holdfast-admission' } };
  expect(await checkWebhook(doctorContext([]), [{ name, clientConfig }])).toMatchObject([
    { status: 'problem', message: expect.stringContaining(effect) },
  ]);
});
