import { expect, test } from 'vitest';
import type { Pod } from '../../crds/kubernetes.ts';
import { iso, NOW } from '../../test/support/fixtures/pods.ts';
import { predatesAuthority, SERVER_SECRET } from './temporal-pods.ts';

const at = (seconds: number) => iso(NOW + seconds * 1_000);
const written = (field: string) => ({ managedFields: [{ time: at(60), fieldsV1: { [field]: {} } }] });

function temporalPod(created: number, started?: number, secretName = SERVER_SECRET) {
  const state = started === undefined ? { waiting: {} } : { running: { startedAt: at(started) } };
  const metadata = { name: 'holdfast-temporal-0', creationTimestamp: at(created) };
  const containerStatuses = [
    { name: 'injected', state: { waiting: {} } },
    { name: 'proxy', state },
  ];
  return { metadata, spec: { volumes: [{ secret: { secretName } }] }, status: { containerStatuses } };
}

test.each([
  ['that ran before the Secret existed', temporalPod(-9, -8), {}, true],
  ['that may have mounted the earlier Secret', temporalPod(-9), {}, true],
  ['that has waited for the Secret', temporalPod(-9, 3), {}, false],
  ['from the same second', temporalPod(0, 1), {}, false],
  ['on a node whose clock is behind', temporalPod(1, -600), {}, false],
  ['without TLS', temporalPod(-9, -8, 'other'), {}, false],
  ['that ran before a backup was applied', temporalPod(1, 2), written('f:data'), true],
  ['that ran before the Secret got a label', temporalPod(1, 2), written('f:metadata'), false],
])('a pod %s', (_, pod, fields, expected) => {
  const authority = { metadata: { name: 'ca', creationTimestamp: at(0), ...fields } };
  expect(predatesAuthority(pod as unknown as Pod, authority)).toBe(expected);
});
