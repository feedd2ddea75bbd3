import { expect, test } from 'vitest';
import { aDeployment } from '../../test/support/fixtures/deployments.ts';
import { type AdmissionResponse, ALLOWED } from './plugin.ts';
import { reviewCanaryAnnotation } from './start.ts';

const INVALID = 'steps: [{setWeight: 20}]';
const web = (canary?: string, spec = {}): Record<string, unknown> => ({ ...aDeployment('web', 'web:1', spec, canary) });
const refused = (text: string): AdmissionResponse => ({ allowed: false, message: expect.stringContaining(text) });

test.each<[string, Record<string, unknown>, Record<string, unknown> | null, AdmissionResponse]>([
  ['a valid annotation', web('steps: [{pause: {duration: 5m}}]'), null, ALLOWED],
  ['a new invalid annotation', web(INVALID), null, refused('canaryReplicas: 20%')],
  ['another invalid annotation', web('step: []'), web(INVALID), refused('write steps')],
  ['a budget of zero', web('{maxSurge: 0, maxUnavailable: 0}'), web(), refused('cannot both be 0')],
  ['scaling with a stored invalid annotation', web(INVALID, { replicas: 9 }), web(INVALID), ALLOWED],
  ['the removal of an invalid annotation', web(), web(INVALID), ALLOWED],
  ['the strategy Recreate', web('{}', { strategy: { type: 'Recreate' } }), null, ALLOWED],
  [
    'rising partitions',
    web('steps: [{partition: 10%}, {partition: 50%}]'),
    null,
    { allowed: true, warning: expect.stringContaining('steps[1].partition has no effect') },
  ],
])('%s', (_name, object, oldObject, want) => {
  expect(reviewCanaryAnnotation({ uid: '1', operation: oldObject ? 'UPDATE' : 'CREATE', object, oldObject })).toEqual(
    want,
  );
});
