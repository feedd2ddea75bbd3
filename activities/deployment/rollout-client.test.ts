import { beforeEach, expect, test, vi } from 'vitest';
import { readRecord } from '../../core/deployment/rollout-record.ts';
import { firstAllowanceOf } from '../../core/rollout/initial-state.ts';
import type { Deployment } from '../../crds/deployment.ts';
import { NOW, SimulatedDeployment } from '../../test/support/fixtures/deployments.ts';
import { rolloutArgs } from '../../workflows/rollout/start.ts';
import type { RolloutRun, RolloutRuns } from '../rollout/start.ts';
import { RolloutClient, type RolloutClientPorts } from './rollout-client.ts';
import type { SignalAction } from './writes.ts';

let web: SimulatedDeployment;
let run: RolloutRun | null;
const patch = vi.fn(async (_type: unknown, _ref: unknown, { body }: { body: object }) => body as Deployment);
const signalRollout = vi.fn(async (..._: unknown[]) => true);
const start = vi.fn<RolloutRuns['start']>(async (request) => {
  run = { runId: 'run', state: 'running', memo: request };
  const handedOverAtMs = request.takesFirstAllowance && NOW;
  return { first: firstAllowanceOf({ ...rolloutArgs(request).start, handedOverAtMs }) };
});

function newClient(): RolloutClient {
  const runs = { newest: async () => run, beginChangeRead: () => async () => undefined, start };
  const ports = { client: { patch }, runs, signalRollout, nowMs: () => NOW };
  const attempt = { number: 1, signal: new AbortController().signal, heartbeat: () => undefined };
  return new RolloutClient(ports as unknown as RolloutClientPorts, { namespace: 'default', name: 'web' }, attempt);
}

const applyPlan = (client: RolloutClient): Promise<Deployment | undefined> =>
  client.apply(web.planInput(), web.plan().action as SignalAction);

beforeEach(() => {
  vi.clearAllMocks();
  run = null;
  web = new SimulatedDeployment({}, [10], { steps: [{ partition: 8 }, { pause: {} }] }).setImage(2).run();
});

test('stores the first allowance, and starts the workflow once although that write fails', async () => {
  const client = newClient();
  patch.mockRejectedValueOnce(new Error('conflict'));
  await expect(applyPlan(client)).rejects.toThrow('conflict');
  const written = await applyPlan(client);
  expect(readRecord(written!)?.last).toMatchObject({ number: 1, sequence: 1, allowance: { partition: 8 } });
  expect(start).toHaveBeenCalledOnce();
  expect(signalRollout).not.toHaveBeenCalled();
});

test('asks the workflow for its allowance if the activity that started it was lost', async () => {
  patch.mockRejectedValueOnce(new Error('lost'));
  await expect(applyPlan(newClient())).rejects.toThrow('lost');
  const next = newClient();
  expect([await applyPlan(next), await applyPlan(next)]).toEqual([undefined, undefined]);
  expect(start).toHaveBeenCalledOnce();
  expect(signalRollout.mock.calls.map(([, name]) => name)).toEqual(['revise']);
});
