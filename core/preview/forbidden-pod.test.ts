import { expect, test } from 'vitest';
import { judgeForbiddenPod } from './forbidden-pod.ts';

test.for<[string, number, number]>([
  ['User "ci" cannot create resource "pods" in API group ""', 0, 0],
  ['exceeded quota: cpu, requested: cpu=1', 0, 1],
  ['maximum cpu usage per Container is 1, but limit is 2', 1, 0],
  ['admission webhook "policy" denied the request', 1, 0],
  ['error looking up service account a/game: serviceaccount "game" not found', 0, 1],
  ['error looking up service account a/gmae: serviceaccount "gmae" not found', 1, 0],
])('%s gives %i blockers and %i warnings', ([message, blockers, warnings]) => {
  const findings = judgeForbiddenPod(message, [{ kind: 'ServiceAccount', name: 'game' }]);
  expect([findings.blockers.length, findings.warnings.length]).toEqual([blockers, warnings]);
});
