import { expect, test } from 'vitest';
import { aNamespace, anObject, doctorContext, linesOf } from '../../../test/support/fixtures/doctor.ts';
import { checkTemporalAuth } from './temporal-auth.ts';

const trialWith = (flag: string) =>
  anObject('StatefulSet', 'operators/holdfast-temporal', {
    spec: { template: { spec: { containers: [{ args: [flag] }] } } },
  });
const TRIAL = trialWith('--ip=127.0.0.1');

test.each([
  ['the trial server', [TRIAL], '^ok'],
  ['a trial server on the network', [trialWith('--ip=0.0.0.0')], '^warning: .* any pod'],
  ['the production server', [anObject('Deployment', 'operators/holdfast-temporal')], '^ok'],
  ['a controller outside the cluster', [], '^skipped'],
])('%s', async (_, objects, pattern) => {
  expect(linesOf(await checkTemporalAuth(doctorContext(objects)))).toEqual([expect.stringMatching(pattern)]);
});

test('judges the Temporal in use, and names a trial server that a move has left behind', async () => {
  const template = { metadata: { labels: { 'holdfast.dev/temporal': 'external' } }, spec: { containers: [{}] } };
  const controller = anObject('Deployment', 'operators/holdfast', { spec: { template } });
  const context = doctorContext([TRIAL], { installation: { controller } });
  expect(linesOf(await checkTemporalAuth(context))).toEqual([
    expect.stringMatching(/^warning: .* with neither/),
    expect.stringMatching(/^warning: .*kubectl delete statefulset holdfast-temporal/),
  ]);
});

const ADDRESS = { name: 'TEMPORAL_ADDRESS', value: 'temporal:7233' };
const withEnv = (variable: object) => ({ env: [ADDRESS, variable] });
const MESH = { 'istio-injection': 'enabled' };

test.each([
  ['TLS alone', withEnv({ name: 'TEMPORAL_TLS', value: 'true' }), {}, {}, /^warning: .* at temporal:7233 with neither/],
  ['an empty API key', withEnv({ name: 'TEMPORAL_API_KEY', value: '' }), {}, {}, /^warning/],
  ['an API key', withEnv({ name: 'TEMPORAL_API_KEY', valueFrom: {} }), {}, {}, /^ok: .* an API key/],
  ['a certificate', withEnv({ name: 'TEMPORAL_TLS_CLIENT_CERT_PATH', value: '/c' }), {}, {}, /^ok: .* certificate/],
  ['envFrom', { envFrom: [{}] }, {}, {}, /^skipped: .* its envFrom/],
  ['a meshed pod', {}, { annotations: { 'linkerd.io/inject': 'enabled' } }, {}, /^skipped: .* service mesh/],
  ['a meshed namespace', {}, {}, MESH, /^skipped: .* service mesh/],
  ['a pod that leaves the mesh', {}, { labels: { 'sidecar.istio.io/inject': 'false' } }, MESH, /^warning/],
])('an external server with %s', async (_, container, metadata, labels, pattern) => {
  const spec = { template: { metadata, spec: { containers: [container] } } };
  const installation = { controller: anObject('Deployment', 'operators/holdfast', { spec }) };
  const findings = await checkTemporalAuth(doctorContext([aNamespace('operators', labels)], { installation }));
  expect(linesOf(findings)).toEqual([expect.stringMatching(pattern)]);
});
