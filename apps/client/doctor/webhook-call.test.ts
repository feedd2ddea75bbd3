import { expect, test } from 'vitest';
import type { KubernetesObject, WebhookConfiguration } from '../../../crds/kubernetes.ts';
import { errorFromStatus } from '../../../kubernetes/error-classification.ts';
import type { ResourceType } from '../../../kubernetes/resource-types.ts';
import {
  aNamespace,
  anObject,
  doctorContext,
  linesOf,
  webhookConfiguration,
} from '../../../test/support/fixtures/doctor.ts';
import { checkWebhookCall } from './webhook-call.ts';

interface Case {
  code: number;
  webhook?: object;
  objects?: KubernetesObject[];
}

async function call({ code, webhook, objects = [aNamespace('default')] }: Case) {
  const requests: object[] = [];
  const create = async (_: ResourceType, { metadata }: KubernetesObject, options: object) => {
    requests.push({ ...metadata, ...options });
    throw errorFromStatus(undefined, code);
  };
  const configuration = webhookConfiguration(webhook);
  const findings = await checkWebhookCall(doctorContext(objects, { create }), configuration);
  return { lines: linesOf(findings), requests };
}

test.each<[string, Case, RegExp]>([
  ['an answer', { code: 409 }, /^ok/],
  ['no answer', { code: 500 }, /^problem: .* refuses evictions/],
  [
    'a webhook that no leader has written',
    { code: 404, webhook: { rules: undefined } },
    /^problem: No controller has led/,
  ],
  ['a webhook that is not loaded yet', { code: 404 }, /^skipped: No admission server answered/],
  ['another webhook that allows no dry run', { code: 400 }, /^skipped: No admission server answered/],
])('%s', async (_, given, pattern) => {
  expect((await call(given)).lines).toEqual([expect.stringMatching(pattern)]);
});

test('a failed call names the proxy that the admission pods have', async () => {
  const configuration: WebhookConfiguration = webhookConfiguration();
  const labels = { 'app.kubernetes.io/name': 'holdfast', 'app.kubernetes.io/component': 'admission' };
  const status = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] };
  const pod = anObject(
    'Pod',
    'operators/admission',
    { spec: { containers: [{ name: 'istio-proxy' }] }, status },
    { labels },
  );
  const create = () => Promise.reject(errorFromStatus(undefined, 500));
  expect(await checkWebhookCall(doctorContext([aNamespace('default'), pod], { create }), configuration)).toMatchObject([
    { status: 'problem', fix: expect.stringContaining('Add 10250 to the annotation traffic.sidecar.istio.io/') },
  ]);
});

test('sends one dry run, to a selected namespace that is not being deleted', async () => {
  const labels = { games: 'true' };
  const ending = anObject('Namespace', 'ending', {}, { labels, deletionTimestamp: '2026-01-01T00:00:00Z' });
  const objects = [aNamespace('default'), ending, aNamespace('eu', labels)];
  const { requests } = await call({ code: 409, objects, webhook: { namespaceSelector: { matchLabels: labels } } });
  expect(requests).toMatchObject([{ namespace: 'eu', name: 'holdfast-doctor-probe', dryRun: true }]);
});
