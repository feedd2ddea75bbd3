import { describe, expect, it } from 'vitest';
import type { Condition } from '../../../crds/kubernetes.ts';
import { withStalledConditions } from './stalled.ts';
import { describeStuckWorkflow, hasStuckWorkflowCondition } from './stuck-workflow.ts';

const NOW = Date.parse('2026-11-30T12:00:00Z');
const run = { workflowId: 'gamedeployment/default/lobby/rollout', problems: ['category=WorkflowTaskFailed'] };
const ready: Condition = { type: 'Ready', status: 'True', reason: 'AllPodsAvailable', message: 'All.' };
const paused: Condition = { type: 'Paused', status: 'False', reason: 'NotPaused', message: 'Nothing is paused.' };

describe('a stuck workflow', () => {
  it('is reported in Ready and Stalled only, with the command to inspect it', () => {
    const conditions = withStalledConditions([ready, paused], describeStuckWorkflow(run), 3, NOW);
    expect(conditions.find(({ type }) => type === 'Paused')).toBe(paused);
    expect(conditions.find(({ type }) => type === 'Ready')).toMatchObject({
      status: 'False',
      reason: 'WorkflowTaskFailed',
    });
    const stalled = conditions.find(({ type }) => type === 'Stalled');
    expect(stalled).toMatchObject({ status: 'True', observedGeneration: 3 });
    expect(stalled?.message).toContain('temporal workflow describe -w gamedeployment/default/lobby/rollout');
    expect(stalled?.message).toContain('If the controller was downgraded, restore the newer release');
    expect([hasStuckWorkflowCondition([ready, paused]), hasStuckWorkflowCondition(conditions)]).toEqual([false, true]);
  });

  it('includes a non-default Temporal namespace in the command', () => {
    const messageOf = (temporalNamespace: string) => describeStuckWorkflow({ ...run, temporalNamespace }).message;
    expect(messageOf('staging')).toMatch(/describe -w gamedeployment\/default\/lobby\/rollout --namespace staging\.$/);
    expect(messageOf('default')).toBe(describeStuckWorkflow(run).message);
  });

  it('leaves the conditions unchanged when reported again', () => {
    const once = withStalledConditions([ready, paused], describeStuckWorkflow(run), 3, NOW);
    expect(withStalledConditions(once, describeStuckWorkflow(run), 3, NOW + 60_000)).toEqual(once);
  });
});
