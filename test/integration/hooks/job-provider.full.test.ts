/** Tests the `job` provider against a real API server and Job controller. The test acts as the kubelet. */

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Job } from '../../../activities/hooks/providers/types.ts';
import { renderJobSpec } from '../../../core/hooks/job-spec.ts';
import { STUCK_AFTER_MS } from '../../../core/outcome/pod-trouble.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import type { JobProvider } from '../../../crds/provider.ts';
import { jobs, pods, type ResourceType } from '../../../kubernetes/resource-types.ts';
import { eventually } from '../../support/eventually.ts';
import { NAMESPACE } from '../../support/test-cluster.ts';
import { LogServer } from './log-server.ts';
import { type MeasureOptions, ProviderCluster } from './provider-cluster.ts';

const JOBS = jobs as ResourceType<Job>;
const PODS = pods as unknown as ResourceType<KubernetesObject>;

let cluster: ProviderCluster;
let logs: LogServer;

beforeAll(async () => {
  cluster = await ProviderCluster.open(['kube-controller-manager']);
  logs = await LogServer.open(cluster.stack.api);
  await cluster.kubectl('create', 'secret', 'generic', 'database', '--from-literal=password=hunter2-hunter2');
  await eventually('the default service account exists', () => cluster.kubectl('get', 'serviceaccount', 'default'));
});

afterAll(async () => {
  await logs.close();
  await cluster.close();
});

const migration = (spec: object = {}, container: object = {}): { job: JobProvider } => ({
  job: {
    metadata: { labels: { app: 'migration' } },
    spec: {
      backoffLimit: 0,
      ...spec,
      template: {
        spec: { nodeName: logs.nodeName, containers: [{ name: 'migrate', image: 'migrate:1', ...container }] },
      },
    } as JobProvider['spec'],
  },
});

const jobsOf = async (run: string) =>
  (await cluster.client.list(JOBS, { namespace: NAMESPACE })).items.filter(({ metadata }) =>
    metadata.name.startsWith(`${run}-`),
  );
const podOf = (run: string) =>
  eventually(`run ${run} has a pod`, async () =>
    (await cluster.client.list(PODS, { namespace: NAMESPACE })).items.find(({ metadata }) =>
      metadata.name.startsWith(`${run}-`),
    ),
  );

/** Reports the pod as terminated, as a kubelet would. */
async function endPod({ metadata }: KubernetesObject, exitCode: number): Promise<void> {
  const phase = exitCode === 0 ? 'Succeeded' : 'Failed';
  const state = { terminated: { exitCode, reason: phase, startedAt: null, finishedAt: new Date().toISOString() } };
  const containerStatuses = [{ name: 'migrate', image: 'i', imageID: 'i', ready: false, restartCount: 0, state }];
  const patch = { kind: 'merge', body: { status: { phase, containerStatuses } } } as const;
  await cluster.client.patch(PODS, metadata, patch, { subresource: 'status' });
}

const measureUntilFinished = (provider: { job: JobProvider }, options: MeasureOptions) =>
  eventually('the measurement has ended', () => cluster.measure(provider, options), {
    until: ({ phase }) => phase !== 'Running',
  });

describe('a Job', () => {
  test('is deleted, with the RBAC permissions of the controller, once its measurement drops out of the status', async () => {
    const run = await cluster.createRun('poll');
    const idle = migration({ suspend: true });
    for (const number of [1, 2, 11]) await cluster.measure(idle, { run, number });
    expect(await jobsOf('poll')).toHaveLength(3);
    await cluster.measure(idle, { run, number: 12 });
    await eventually('the first Job is deleted', () => jobsOf('poll'), {
      until: (found) => found.filter(({ metadata }) => metadata.deletionTimestamp === undefined).length === 3,
    });
    await cluster.measure(idle, { run, number: 13 });
    await eventually('the second Job is deleted', () => jobsOf('poll'), { until: (found) => found.length === 3 });
  });

  test('is created once with the arguments, is owned by its HookRun, and is Successful when it completes', async () => {
    const run = await cluster.createRun('migrate');
    const provider = migration(
      {},
      { args: ['--room', '{{ args.room }}'], env: [{ name: 'R', value: '{{ args.room }}' }] },
    );
    const options = { run, arguments: { room: 'a; rm -rf /' } };
    const first = await cluster.measure(provider, options);
    expect(first).toMatchObject({ phase: 'Running', message: expect.stringMatching(/^is waiting for Job migrate-/) });
    const pod = await podOf('migrate');
    // Simulate a retry after a worker crash. It must find the same Job.
    await cluster.measure(provider, options);
    const [job, ...others] = await jobsOf('migrate');
    expect(others).toEqual([]);
    expect(job).toMatchObject({
      metadata: { labels: { app: 'migration' }, ownerReferences: [{ kind: 'HookRun', name: 'migrate', uid: run.uid }] },
      spec: {
        template: {
          spec: {
            restartPolicy: 'Never',
            containers: [{ args: ['--room', 'a; rm -rf /'], env: [{ name: 'R', value: 'a; rm -rf /' }] }],
          },
        },
      },
    });
    logs.logs.set(pod.metadata.name, 'moved 1 room\n\nmoved 2 rooms\ndone\n');
    await endPod(pod, 0);
    const measurement = await measureUntilFinished(provider, options);
    expect(measurement).toMatchObject({
      phase: 'Successful',
      message: 'log: moved 1 room | moved 2 rooms | done',
      value: job?.metadata.name,
      startedAt: job?.metadata.creationTimestamp,
    });
    expect(logs.requestedPaths.at(-1)).toContain('tailLines=5');
  });

  test("mounts the claim of the hook's pod, and reports a pod that has waited two minutes for a node", async () => {
    const run = await cluster.createRun('backup');
    const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'data-{{ args.PodName }}' } }];
    const provider = {
      job: { spec: { template: { spec: { containers: [{ name: 'copy', image: 'copy:1' }], volumes } } } },
    };
    const measure = () => cluster.measure(provider, { run, arguments: { PodName: 'world-0' } });
    await measure();
    const pod = await podOf('backup');
    expect(pod).toMatchObject({
      spec: {
        volumes: expect.arrayContaining([{ name: 'data', persistentVolumeClaim: { claimName: 'data-world-0' } }]),
      },
    });
    expect(await measure()).not.toHaveProperty('unschedulable');
    const message = 'persistentvolumeclaim "data-world-0" not found';
    const lastTransitionTime = new Date(Date.now() - STUCK_AFTER_MS).toISOString();
    const conditions = [
      { type: 'PodScheduled', status: 'False', reason: 'Unschedulable', message, lastTransitionTime },
    ];
    await cluster.client.patch(
      PODS,
      pod.metadata,
      { kind: 'merge', body: { status: { conditions } } },
      { subresource: 'status' },
    );
    expect(await measure()).toMatchObject({
      phase: 'Running',
      unschedulable: true,
      message: expect.stringContaining(`Pod ${pod.metadata.name} cannot be scheduled: ${message}`),
    });
  });

  test('that fails is Failed, with its exit code and a log tail with Secrets redacted', async () => {
    const run = await cluster.createRun('broken');
    const valueFrom = { secretKeyRef: { name: 'database', key: 'password' } };
    const provider = migration({}, { env: [{ name: 'PASSWORD', valueFrom }] });
    await cluster.measure(provider, { run });
    const pod = await podOf('broken');
    const secret = 'hunter2-hunter2';
    logs.logs.set(pod.metadata.name, `${'long '.repeat(200)}\nlogin with ${secret} (${btoa(secret)}) was refused\n`);
    await endPod(pod, 3);
    const { phase, message } = await measureUntilFinished(provider, { run });
    expect(phase).toBe('Failed');
    expect(message).toMatch(/^Job broken-\w+: BackoffLimitExceeded; container migrate exited with code 3; log: …/);
    expect(message).toMatch(/login with \*\*\* \(\*\*\*\) was refused$/);
  });

  test('is created suspended, so a create that commits after the HookRun ends starts no pods', async () => {
    const run = await cluster.createRun('late');
    await cluster.measure(migration(), { run });
    const [job] = await jobsOf('late');
    await cluster.deleteActiveJobs(run);
    await eventually('the Job is deleted', async () => (await jobsOf('late')).length === 0);
    // Simulate the measurement's create request committing late.
    const { name, namespace, labels, ownerReferences } = job!.metadata;
    const metadata = { name, namespace, labels, ownerReferences };
    const spec = { ...renderJobSpec(migration().job.spec, new Map()), suspend: true };
    await cluster.client.create(JOBS, { ...job!, metadata, spec });
    await eventually('the Job controller has observed the Job', async () =>
      (await jobsOf('late'))[0]?.status?.conditions?.some(({ type }) => type === 'Suspended'),
    );
    expect((await jobsOf('late'))[0]?.status?.active ?? 0).toBe(0);
  });

  test('that a user suspends stays suspended', async () => {
    const run = await cluster.createRun('held');
    await cluster.measure(migration(), { run });
    const [job] = await jobsOf('held');
    expect(job?.spec.suspend).toBe(false);
    await cluster.client.patch(JOBS, job!.metadata, { kind: 'merge', body: { spec: { suspend: true } } });
    expect(await cluster.measure(migration(), { run })).toMatchObject({ phase: 'Running' });
    expect((await jobsOf('held'))[0]?.spec.suspend).toBe(true);
  });

  test('reports that its log is unavailable', async () => {
    const run = await cluster.createRun('silent');
    await cluster.measure(migration(), { run });
    const pod = await podOf('silent');
    await endPod(pod, 0);
    const { phase, message } = await measureUntilFinished(migration(), { run });
    const want = `the log of pod ${pod.metadata.name} is not shown, its node did not return it`;
    expect([phase, message]).toEqual(['Successful', want]);
  });

  test('is created for each measurement', async () => {
    const run = await cluster.createRun('twice');
    await cluster.measure(migration(), { run, number: 1 });
    await cluster.measure(migration(), { run, number: 2 });
    await eventually('two Jobs exist', async () => (await jobsOf('twice')).length === 2);
  });

  test('is deleted when its HookRun ends, unless it has finished', async () => {
    const run = await cluster.createRun('over');
    await cluster.measure(migration(), { run, number: 1 });
    await endPod(await podOf('over'), 0);
    await measureUntilFinished(migration(), { run, number: 1 });
    await cluster.measure(migration(), { run, number: 2 });
    expect(await jobsOf('over')).toHaveLength(2);
    await cluster.deleteActiveJobs(run);
    await eventually('one Job is left', async () => (await jobsOf('over')).length === 1);
    await cluster.deleteActiveJobs(run);
    expect((await jobsOf('over'))[0]?.status).toMatchObject({ succeeded: 1 });
  });

  test('is garbage collected with its HookRun', async () => {
    const run = await cluster.createRun('collected');
    await cluster.measure(migration(), { run });
    await cluster.kubectl('delete', 'hookrun', 'collected');
    await eventually('its Job is gone', async () => (await jobsOf('collected')).length === 0);
  });
});

describe('errors', () => {
  test('does not recreate a deleted Job', async () => {
    const run = await cluster.createRun('deleted');
    const started = await cluster.measure(migration(), { run });
    await cluster.kubectl('delete', 'job', '-l', `holdfast.dev/hook-run-uid=${run.uid}`);
    const measurement = await cluster.measure(migration(), { run, begunAt: started.startedAt });
    expect(measurement).toMatchObject({
      phase: 'Error',
      message: expect.stringMatching(/was deleted before it ended$/),
    });
    expect(await jobsOf('deleted')).toEqual([]);
  });

  test('rejects an existing Job that the HookRun does not own', async () => {
    const run = await cluster.createRun('taken');
    await cluster.measure(migration(), { run });
    const [job] = await jobsOf('taken');
    const patch = { kind: 'merge', body: { metadata: { ownerReferences: null } } } as const;
    await cluster.client.patch(JOBS, job!.metadata, patch);
    const measurement = await cluster.measure(migration(), { run });
    expect(measurement).toMatchObject({
      phase: 'Error',
      message: expect.stringContaining('is not owned by this HookRun'),
    });
  });

  test.each<[string, object, string]>([
    ['reports an invalid spec', { parallelism: -1 }, 'the Job was rejected: spec.parallelism: '],
    ['reports a wrong field type', { backoffLimit: 'many' }, 'the Job was rejected: '],
  ])('%s', async (name, spec, message) => {
    const run = await cluster.createRun(name.replaceAll(' ', '-'));
    const measurement = await cluster.measure(migration(spec), { run });
    expect(measurement).toMatchObject({ phase: 'Error', message: expect.stringContaining(`provider.job: ${message}`) });
  });
});
