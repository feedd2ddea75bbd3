import { expect, test } from 'vitest';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import { errorFromStatus } from '../../../kubernetes/error-classification.ts';
import type { ResourceType } from '../../../kubernetes/resource-types.ts';
import {
  aNamespace,
  anObject,
  doctorContext,
  linesOf,
  webhookConfiguration,
} from '../../../test/support/fixtures/doctor.ts';
import type { Configuration } from './webhook.ts';
import { checkWebhookCall } from './webhook-call.ts';

interface Case {
  code: number;
  webhook?: object;
  objects?: KubernetesObject[];
}

async function call({ code, webhook, objects = [aNamespace('default')] }: Case) {
  const requests: object[] = [];
  const create = async ({ kind }: ResourceType, { metadata }: KubernetesObject, options: object) => {
    if (kind === 'SelfSubjectReview') return { metadata, status: { userInfo: { username: 'ana' } } };
    requests.push({ ...metadata, ...options });
    throw errorFromStatus(undefined, code);
  };
  const configuration = webhookConfiguration('drains', webhook);
  const findings = await checkWebhookCall(doctorContext(objects, { create }), configuration);
  return { lines: linesOf(findings), requests };
}

const FAIL = { failurePolicy: 'Fail' };
const exempting = (user: string) => ({
  matchConditions: [{ expression: `!(request.userInfo.username in ["${user}"])` }],
});

test.each<[string, Case, RegExp]>([
  ['an answer', { code: 409 }, /^ok/],
  ['no answer', { code: 404, webhook: exempting('anabel') }, /^problem: .* does not reach/],
  ['no answer, with Fail', { code: 500, webhook: FAIL }, /^problem: .* refuses evictions/],
  ['an exempt user', { code: 404, webhook: exempting('ana') }, /^skipped: .* your user/],
  ['another webhook that fails', { code: 500 }, /^skipped: .* was refused/],
  ['another webhook that allows no dry run', { code: 400, webhook: FAIL }, /^skipped: .* was refused/],
])('%s', async (_, given, pattern) => {
  expect((await call(given)).lines).toEqual([expect.stringMatching(pattern)]);
});

test('a failure of the webhook for probes names the proxy that the admission pods have', async () => {
  const configuration: Configuration = webhookConfiguration('drains');
  configuration.webhooks!.push({ ...configuration.webhooks![0]!, name: 'path-check.holdfast.dev' });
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
    { status: 'problem', fix: expect.stringContaining('Add 9443 to the annotation traffic.sidecar.istio.io/') },
  ]);
});

test("sends one dry run, to a selected namespace that is neither Holdfast's nor being deleted", async () => {
  const labels = { games: 'true' };
  const ending = anObject('Namespace', 'ending', {}, { labels, deletionTimestamp: '2026-01-01T00:00:00Z' });
  const objects = [aNamespace('default'), aNamespace('operators', labels), ending, aNamespace('eu', labels)];
  const { requests } = await call({ code: 409, objects, webhook: { namespaceSelector: { matchLabels: labels } } });
  expect(requests).toMatchObject([{ namespace: 'eu', name: 'holdfast-doctor-probe', dryRun: true }]);
});
