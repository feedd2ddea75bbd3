import { expect, test } from 'vitest';
import { aGamePod } from '../../test/support/fixtures/game-pods.ts';
import { listBehind, planHeldLabel } from './services.ts';

const [EMPTY, SILENT] = [aGamePod(0, 'empty').build(), aGamePod(1, 'silent').build()];
const selector = { 'holdfast.dev/players': 'empty' };

test.each([
  [{ type: 'NodePort' }, true],
  [{ type: 'LoadBalancer' }, true],
  [{ externalIPs: ['203.0.113.9'] }, true],
  [{ ports: [{ port: 1, protocol: 'UDP' }] }, true],
  [{ ports: [{ port: 1, protocol: 'UDP' }], clusterIP: 'None' }, false],
  [{ ports: [{ port: 1 }] }, false],
  [{ type: 'NodePort', selector: {} }, false],
])('a Service with %j carries players: %s', (spec, isKept) => {
  const service = { metadata: { name: 'world' }, spec: { selector, ...spec } };
  expect(listBehind(service, () => [EMPTY, SILENT])).toEqual(isKept ? [EMPTY] : []);
});

test('a person can let a Service go', () => {
  const metadata = { name: 'world', annotations: { 'holdfast.dev/allow-removal': 'true' } };
  expect(listBehind({ metadata, spec: { type: 'NodePort', selector } }, () => [EMPTY])).toEqual([]);
});

test('a Service is held unless all its servers are known to be empty', () => {
  const plan = (labels: Record<string, string>) =>
    [[EMPTY], [EMPTY, SILENT]].map((pods) => planHeldLabel({ metadata: { name: 'world', labels } }, pods));
  expect(plan({})).toEqual([undefined, { 'holdfast.dev/held': 'true' }]);
  expect(plan({ 'holdfast.dev/held': 'true' })).toEqual([{ 'holdfast.dev/held': null }, undefined]);
});
