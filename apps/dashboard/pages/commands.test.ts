import { expect, test, vi } from 'vitest';
import type { StatusInput } from '../../../core/workload/status/assessment.ts';
import { computeStatus } from '../../../core/workload/status/status.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { makeInput, makeView, paused, ROLLOUT_DUE } from '../../../test/support/fixtures/status.ts';
import { fromGameWorkload } from '../../client/overview/rollout.ts';
import { sendCommand } from './commands.ts';
import { listActions } from './workload/actions.ts';

const canary = { steps: [{ partition: 3 }, { hook: { templateName: 'check' }, pause: {} }] };

function workloadAt(view: StatusInput['view'], uid = 'u'): GameWorkload {
  const input = makeInput({ spec: { updateStrategy: { canary } }, ...ROLLOUT_DUE }, { view });
  const { workload } = input.planInput;
  return { ...workload, metadata: { ...workload.metadata, uid }, status: computeStatus(input) } as GameWorkload;
}

const IN_HOOK = workloadAt(makeView({ stepIndex: 1, hookRun: 'run' }));
const AT_PAUSE = workloadAt(paused('PausedByCanaryPauseStep'));
const HOOK_FAILED = workloadAt(paused('PausedByStepBasedHook'));

/** Returns the error of a button that was shown for `shown`. Creating a Command fails with "reached Kubernetes". */
function press(label: string, shown: GameWorkload, now: GameWorkload): Promise<string> {
  const action = JSON.parse(JSON.stringify(listActions(fromGameWorkload(shown)).find((each) => each.label === label)));
  const client = {
    list: async () => ({ items: [now] }),
    create: vi.fn().mockRejectedValue(new Error('reached Kubernetes')),
  };
  const body = { target: { kind: 'GameDeployment', namespace: 'games', name: 'lobby' }, uid: 'u', action };
  return sendCommand(client as unknown as KubernetesClient, body).then(String, ({ message }) => message);
}

test.each([
  ['Resume', AT_PAUSE, HOOK_FAILED, 'Check failed'],
  ['Promote', AT_PAUSE, HOOK_FAILED, 'Check failed'],
  ['Skip hook', IN_HOOK, HOOK_FAILED, 'Check failed'],
  ['Skip hook', IN_HOOK, AT_PAUSE, 'Paused'],
])('%s is not sent once it would mean something else in the same step', async (label, shown, now, state) => {
  expect(await press(label, shown, shown)).toContain('reached Kubernetes');
  expect(await press(label, shown, now)).toContain(`so nothing was sent. Now: ${state}, Step 1`);
});

test('Abort is still sent after the hook has failed', async () => {
  expect(await press('Abort', IN_HOOK, HOOK_FAILED)).toContain('reached Kubernetes');
});

test('nothing is sent to another object of the same name', async () => {
  expect(await press('Resume', AT_PAUSE, workloadAt(paused('PausedByCanaryPauseStep'), 'new'))).toContain('deleted');
});
