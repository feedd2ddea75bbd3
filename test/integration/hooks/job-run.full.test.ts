/** Tests HookRuns with a Job metric when a worker crashes, a user terminates the run, or another metric fails. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { readResult } from '../../../core/util/run-result.ts';
import type { Metric } from '../../../crds/metric.ts';
import { eventually } from '../../support/eventually.ts';
import { NAMESPACE } from '../../support/test-cluster.ts';
import { HookFixture } from './fixture.ts';

const JOBS = `/apis/batch/v1/namespaces/${NAMESPACE}/jobs`;

interface Job {
  metadata: { name: string; uid: string; annotations?: Record<string, string> };
}

let fixture: HookFixture;

beforeAll(async () => {
  fixture = await HookFixture.open();
});

afterAll(() => fixture.close());

const migrate: Metric = {
  name: 'migrate',
  provider: { job: { spec: { template: { spec: { containers: [{ name: 'migrate', image: 'migrate:1' }] } } } } },
};

async function jobsOf(run: string): Promise<Job[]> {
  const { body } = await fixture.stack.api('GET', JOBS);
  return (body as { items: Job[] }).items.filter(({ metadata }) => metadata.name.startsWith(`${run}-`));
}

const waitForJob = (run: string) =>
  eventually(`the Job of ${run} is unsuspended`, async () => {
    const [job] = await jobsOf(run);
    return job?.metadata.annotations?.['holdfast.dev/held'] === undefined ? job : undefined;
  });

/** Marks the Job complete, because this fixture has no Job controller. */
async function complete({ metadata }: Job): Promise<void> {
  const time = new Date().toISOString();
  const met = { status: 'True', lastProbeTime: time, lastTransitionTime: time };
  const conditions = ['SuccessCriteriaMet', 'Complete'].map((type) => ({ ...met, type }));
  const status = { succeeded: 1, startTime: time, completionTime: time, conditions };
  const response = await fixture.stack.api('PATCH', `${JOBS}/${metadata.name}/status`, { status });
  if (response.status !== 200) throw new Error(JSON.stringify(response.body));
}

const waitForJobInStatus = (run: string) =>
  fixture.waitFor(
    run,
    'is waiting for its Job',
    ({ status }) => status?.message?.includes('metric migrate is waiting for Job') === true,
  );

test('waits for the same Job after a worker is killed', async () => {
  const handle = await fixture.start('killed-job', { metrics: [migrate] });
  const job = await waitForJob('killed-job');
  await waitForJobInStatus('killed-job');
  await fixture.stopHookWorker('SIGKILL');
  await complete(job);
  await fixture.startHookWorker();
  expect(await readResult(handle)).toMatchObject({ phase: 'Successful' });
  expect((await jobsOf('killed-job')).map(({ metadata }) => metadata.uid)).toEqual([job.metadata.uid]);
  const { status } = await fixture.read('killed-job');
  expect(status?.metricResults?.[0]).toMatchObject({
    phase: 'Successful',
    count: 1,
    measurements: [{ phase: 'Successful', message: `Job ${job.metadata.name} has no pods left` }],
  });
});

test('does not recreate a Job that was deleted while the worker was down', async () => {
  const once = { ...migrate, consecutiveErrorLimit: 0 };
  const handle = await fixture.start('deleted-job', { metrics: [once] });
  const job = await waitForJob('deleted-job');
  await waitForJobInStatus('deleted-job');
  await fixture.stopHookWorker('SIGKILL');
  await fixture.stack.api('DELETE', `${JOBS}/${job.metadata.name}?propagationPolicy=Background`);
  await fixture.startHookWorker();
  expect(await readResult(handle)).toMatchObject({
    phase: 'Error',
    message: expect.stringContaining('was deleted before it'),
  });
  expect(await jobsOf('deleted-job')).toEqual([]);
});

test('deletes the Job when the HookRun is terminated', async () => {
  const handle = await fixture.start('terminated-job', { metrics: [migrate] });
  await waitForJob('terminated-job');
  await waitForJobInStatus('terminated-job');
  const patch = '{"spec":{"terminate":true}}';
  await fixture.kubectl('patch', 'hookrun', 'terminated-job', '--type', 'merge', '-p', patch);
  await fixture.wake('terminated-job', 'changed');
  expect(await readResult(handle)).toMatchObject({ phase: 'Terminated' });
  expect(await jobsOf('terminated-job')).toEqual([]);
  expect((await fixture.read('terminated-job')).status?.metricResults?.[0]).toMatchObject({ phase: 'Terminated' });
});

test('polls another metric while the Job runs, and deletes the Job when that metric fails', async () => {
  fixture.target.respond('/parallel', (requestNumber) => ({ value: requestNumber < 4 ? 45 : 12 }));
  const url = `${fixture.target.origin}/parallel`;
  const poll: Metric = {
    ...{ name: 'players', interval: '500ms', failureLimit: 1, successCondition: 'asInt(result) > 30' },
    provider: { web: { url, jsonPath: '{$.age}' } },
  };
  const handle = await fixture.start('parallel-job', { metrics: [migrate, poll] });
  await waitForJob('parallel-job');
  expect(await readResult(handle)).toMatchObject({
    phase: 'Failed',
    message: expect.stringContaining('players is 12, must be above 30'),
  });
  expect(await jobsOf('parallel-job')).toEqual([]);
  expect(fixture.target.requestCount('/parallel')).toBe(5);
});
