/** The job provider with pods that have an injected container. */
import { afterAll, expect, it } from 'vitest';
import { exited, RUNNING, type States, withStates } from '../../../test/support/fixtures/injected.ts';
import { ProviderFixture } from '../../../test/support/fixtures/provider.ts';
import { measureJob } from './job.ts';

const fixture = new ProviderFixture();
afterAll(() => fixture.close());

const template = { spec: { restartPolicy: 'Never', containers: [{ name: 'test', image: 'i' }] } };
const FAILED = { conditions: [{ type: 'Failed', status: 'True', reason: 'BackoffLimitExceeded' }] };

function podOf(states: States, phase = 'Running', metadata = {}) {
  const pod = withStates(
    { metadata: { name: 'p', uid: 'p1', resourceVersion: '7', ...metadata }, ...template },
    states,
  );
  return { ...pod, status: { ...pod.status, phase } };
}

async function poll(pods: object[], status = {}, spec = {}) {
  const metadata = { name: 'smoke', uid: 'j1', ownerReferences: [{ uid: 'u1' }] };
  const patches: object[] = [];
  const client = {
    get: async () => ({ metadata, spec: { ...spec, template }, status }),
    list: async ({ kind }: { kind: string }) => ({ items: kind === 'Pod' ? pods : [{ message: 'exceeded quota' }] }),
    patch: async (_type: unknown, _ref: unknown, { body }: { body: object }, options: object) =>
      patches.push({ ...options, ...body }),
    readLog: async (_pod: unknown, { container }: { container: string }) => `from ${container}`,
  };
  const { ports, ...context } = fixture.context();
  const result = await measureJob({ spec: { template } }, { ...context, ports: { ...ports, client: client as never } });
  return { result, patches };
}

it.each([
  [0, 'Succeeded'],
  [1, 'Failed'],
])('ends a pod whose test exited with %d as %s, and leaves the result to the Job', async (code, phase) => {
  const { result, patches } = await poll([podOf({ proxy: RUNNING, test: exited(code) })]);
  expect(patches).toMatchObject([{ subresource: 'status', metadata: { resourceVersion: '7' }, status: { phase } }]);
  expect(result).toHaveProperty('pending');
});

it.each([
  ['still tests', podOf({ proxy: exited(1), test: RUNNING })],
  ['has no injected container', podOf({ test: exited(0) })],
  ['is being deleted', podOf({ proxy: RUNNING, test: exited(0) }, 'Running', { deletionTimestamp: 'now' })],
  [
    'belongs to another Job',
    podOf({ proxy: RUNNING, test: exited(0) }, 'Running', { ownerReferences: [{ uid: 'j2', controller: true }] }),
  ],
])('leaves a pod alone that %s', async (_title, pod) => {
  expect(await poll([pod])).toMatchObject({ patches: [], result: { pending: expect.any(String) } });
});

it("reports the exit code and the log of the template's container", async () => {
  const { result } = await poll([podOf({ agent: exited(137), test: exited(3) }, 'Failed')], FAILED);
  const message = 'Job smoke: BackoffLimitExceeded; container test exited with code 3; log: from test';
  expect(result).toMatchObject({ phase: 'Failed', message });
});

it('passes if only an injected container failed, once the Job has all its completions', async () => {
  const pods = [podOf({ agent: exited(1), test: exited(0) }, 'Failed')];
  expect((await poll(pods, FAILED)).result).toMatchObject({ phase: 'Successful', message: 'log: from test' });
  expect((await poll(pods, FAILED, { completions: 2 })).result).toMatchObject({ phase: 'Failed' });
});

it('says why a Job has no pod', async () => {
  const pending = 'is waiting for Job smoke, whose pod was rejected: exceeded quota';
  expect((await poll([])).result).toMatchObject({ pending });
});
