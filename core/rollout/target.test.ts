import { expect, test } from 'vitest';
import { objectWorkflowId } from '../util/workflow-id.ts';
import { kindOf, ROLLOUT_TARGETS } from './target.ts';

test.each(Object.keys(ROLLOUT_TARGETS))('finds %s in the workflow ID, whatever the object is called', (kind) => {
  expect(kindOf({ workload: objectWorkflowId(kind, 'deployment', 'gamestatefulset') })).toBe(kind);
});

test('does not treat an unknown kind as a known one', () => {
  expect(() => kindOf({ workload: 'deploymentset/default/web' })).toThrow('rollouts of deploymentset/default/web');
});
