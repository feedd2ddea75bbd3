import { expect, test, vi } from 'vitest';
import { refuseUnservedActivities } from './workflows.ts';

const served = { has: (namespace?: string) => namespace === 'team-a' };

function execute(workflowId: string, activity: () => Promise<string>) {
  const { inbound } = refuseUnservedActivities(served)({ info: { workflowExecution: { workflowId } } } as never);
  return inbound!.execute!({ args: [], headers: {} }, activity);
}

test.each(['gamedeployment/team-a/lobby/rollout', 'holdfast/doorbell', 'computedisk/deleted/disk'])(
  'an activity of %s runs',
  (workflowId) => expect(execute(workflowId, async () => 'done')).resolves.toBe('done'),
);

test('an activity of another namespace does not run, and may be retried', async () => {
  const activity = vi.fn();
  await expect(execute('gamedeployment/team-c/team-a', activity)).rejects.toMatchObject({ nonRetryable: false });
  expect(activity).not.toHaveBeenCalled();
});
