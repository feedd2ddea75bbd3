/**
 * The `job` provider: runs a Job in the HookRun's namespace and reports its outcome. Each measurement has a
 * deterministic Job name, so a retry after a crash finds the existing Job instead of creating another.
 */

import { renderJobSpec } from '../../../core/hooks/job-spec.ts';
import { describeWrongPodTypes } from '../../../core/revisions/template-mistakes.ts';
import { findCondition } from '../../../core/util/conditions.ts';
import { shortHash } from '../../../core/util/hash.ts';
import { API_VERSION, HOOK_RUN } from '../../../crds/api.ts';
import type { JobProvider } from '../../../crds/provider.ts';
import { ApiError, isApiError } from '../../../kubernetes/errors.ts';
import { findObject } from '../../../kubernetes/find-object.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { jobs, type ResourceType } from '../../../kubernetes/resource-types.ts';
import { describeJobEnd } from './job-log.ts';
import { endFinishedPods, findRefusal, findUnschedulable, hasHiddenSuccess, listJobPods } from './job-pods.ts';
import {
  type Job,
  type MeasuredRun,
  type MeasureProvider,
  type ProviderContext,
  ProviderError,
  type ProviderResult,
} from './types.ts';

const JOBS = jobs as ResourceType<Job>;
const KEPT_JOBS = 10;
const FIELD = 'provider.job';
/** Errors that the next poll may resolve, including unknown outcomes and lost races. */
const TRANSIENT_ERRORS = ['timeout', 'network', 'unavailable', 'tooManyRequests', 'unauthorized', 'conflict'] as const;
const POLL_INTERVAL_MS = 2_000;
/** Maximum number of old Jobs deleted per measurement. */
const MAX_DELETES = 20;
/** A Job's name becomes a label of its pods. */
const MAX_NAME_LENGTH = 63;
/** Job label with the UID of its HookRun. Used to find active Jobs when the run finishes. */
const HOOK_RUN_UID_LABEL = 'holdfast.dev/hook-run-uid';
/** Marks a Job that `unsuspendJob` has yet to start. A Job that a user suspends later stays suspended. */
const HELD_ANNOTATION = 'holdfast.dev/held';

/** Polls the Job of this measurement once. The first poll creates it. */
export const measureJob: MeasureProvider<JobProvider> = async (provider, context) => {
  const found = await catchTransient(context, () => findJob(context));
  if (found instanceof ApiError) return pollAgain(`is waiting for the API server: ${found.message}`, context.begunAt);
  if (found === undefined) await removeOldJobs(context);
  const job = found ?? (await catchTransient(context, () => createJob(provider, context)));
  if (job instanceof ApiError)
    return pollAgain(`is waiting for its Job to be created: ${job.message}`, context.begunAt);
  if (job === undefined) return pollAgain('is waiting for its Job to appear', context.begunAt);
  assertOwnedByRun(job, context.run);
  const result = await catchTransient(context, async () =>
    evaluateJob(await unsuspendJob(job, provider, context), provider, context),
  );
  if (!(result instanceof ApiError)) return result;
  return pollAgain(`is waiting for the status of Job ${job.metadata.name}: ${result.message}`, createdAt(job));
};

/**
 * Deletes the unfinished Jobs of a run, with their pods. One failure does not stop the other deletes.
 * @throws ApiError after trying all Jobs. A transient error takes precedence over a rejection.
 */
export async function deleteActiveJobs(
  client: ProviderContext['ports']['client'],
  { namespace, uid }: Pick<MeasuredRun, 'namespace' | 'uid'>,
  signal?: AbortSignal,
): Promise<void> {
  const { items } = await client.list(JOBS, { namespace, labelSelector: `${HOOK_RUN_UID_LABEL}=${uid}`, signal });
  const running = items.filter((job) => getOutcome(job) === undefined && job.metadata.deletionTimestamp === undefined);
  const failures: unknown[] = [];
  for (const { metadata } of running) {
    const options = { uid: metadata.uid, propagationPolicy: 'Background', signal } as const;
    await client.delete(JOBS, metadata, options).catch((error) => {
      if (!isApiError(error, 'notFound', 'conflict')) failures.push(error);
    });
  }
  if (failures.length > 0) throw failures.find((error) => isApiError(error, ...TRANSIENT_ERRORS)) ?? failures[0];
}

async function findJob({ ports, run, signal, ...context }: ProviderContext): Promise<Job | undefined> {
  const name = jobName({ run, ...context });
  try {
    return await ports.client.get(JOBS, { namespace: run.namespace, name }, { signal });
  } catch (error) {
    if (!isApiError(error, 'notFound')) throw error;
    if (context.begunAt === undefined) return undefined;
    throw new ProviderError(FIELD, `Job ${run.namespace}/${name} was deleted before it ended`);
  }
}

/**
 * Deletes the Jobs of all measurements but the last `KEPT_JOBS`, so that polling does not accumulate Jobs. This is
 * usually one Job, or more if earlier deletes failed. Any that remain are garbage collected with the HookRun.
 */
async function removeOldJobs(context: ProviderContext): Promise<void> {
  const newest = context.number - KEPT_JOBS - 1;
  const oldest = Math.max(1, newest - MAX_DELETES + 1);
  try {
    for (let number = newest; number >= oldest; number -= 1) {
      if (!(await removeJob({ ...context, number }))) return;
    }
  } catch (error) {
    context.signal.throwIfAborted();
    if (!isApiError(error)) throw error;
    const { namespace, name } = context.run;
    context.ports.log.warn({ err: error, namespace, hookRun: name }, 'an old Job of a HookRun could not be removed');
  }
}

/** Returns false if the Job does not exist or has another owner. */
async function removeJob(context: ProviderContext): Promise<boolean> {
  const { ports, run, signal } = context;
  const job = await findObject(ports.client, JOBS, { namespace: run.namespace, name: jobName(context) }, { signal });
  if (job === undefined || !isOwnedByRun(job, run)) return false;
  if (job.metadata.deletionTimestamp !== undefined) return true;
  const options = { uid: job.metadata.uid, propagationPolicy: 'Background', signal } as const;
  await ports.client.delete(JOBS, job.metadata, options).catch((error) => {
    if (!isApiError(error, 'notFound', 'conflict')) throw error;
  });
  return true;
}

async function createJob(provider: JobProvider, context: ProviderContext): Promise<Job | undefined> {
  const { ports, run, signal } = context;
  const name = jobName(context);
  const { labels, annotations } = provider.metadata ?? {};
  const job: Job = {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: {
      name,
      namespace: run.namespace,
      annotations: { ...annotations, [HELD_ANNOTATION]: 'true' },
      labels: { ...labels, [HOOK_RUN_UID_LABEL]: run.uid },
      ownerReferences: [
        { apiVersion: API_VERSION, kind: HOOK_RUN.kind, name: run.name, uid: run.uid, controller: true },
      ],
    },
    spec: { ...renderJobSpec(provider.spec, context.args), suspend: true },
  };
  try {
    return await ports.client.create(JOBS, job, { signal });
  } catch (error) {
    // Another attempt created it, or a response was lost. The next poll finds the Job.
    if (isApiError(error, 'alreadyExists')) return undefined;
    const wrongType = isApiError(error, 'badRequest', 'invalid') ? describeWrongPodTypes(provider) : undefined;
    throw wrongType === undefined ? error : new ProviderError(FIELD, wrongType);
  }
}

/**
 * Jobs are created suspended and started only after the create is confirmed. A delayed create that commits after the
 * run has finished therefore starts no pods.
 */
function unsuspendJob(job: Job, { spec }: JobProvider, { ports, signal }: ProviderContext): Promise<Job> | Job {
  const { uid, annotations, deletionTimestamp } = job.metadata;
  if (annotations?.[HELD_ANNOTATION] === undefined || deletionTimestamp !== undefined) return job;
  const metadata = { annotations: { [HELD_ANNOTATION]: null } };
  const patch = mergePatch({ uid }, { metadata, spec: { suspend: spec.suspend ?? false } });
  return ports.client.patch(JOBS, job.metadata, patch, { signal });
}

/** Hashes the run's UID, so that a recreated run with the same name gets different Jobs. */
function jobName({ run, metricName, number }: Pick<ProviderContext, 'run' | 'metricName' | 'number'>): string {
  const hash = shortHash(JSON.stringify([run.uid, metricName, number]));
  const prefix = run.name.slice(0, MAX_NAME_LENGTH - hash.length - 1).replace(/[^a-z0-9]+$/, '');
  return `${prefix.replaceAll('.', '-')}-${hash}`;
}

const isOwnedByRun = ({ metadata }: Job, run: MeasuredRun): boolean =>
  metadata.ownerReferences?.some(({ uid }) => uid === run.uid) === true;

/** Guards against a name collision with a Job that this run does not own. */
function assertOwnedByRun(job: Job, run: MeasuredRun): void {
  if (isOwnedByRun(job, run)) return;
  throw new ProviderError(
    FIELD,
    `Job ${run.namespace}/${job.metadata.name} already exists and is not owned by this HookRun`,
  );
}

/** Returns a transient error instead of throwing it, so that the caller can report it and poll again. */
async function catchTransient<T>({ signal }: ProviderContext, call: () => Promise<T>): Promise<T | ApiError> {
  try {
    return await call();
  } catch (error) {
    signal.throwIfAborted();
    if (isApiError(error, ...TRANSIENT_ERRORS)) return error;
    if (isApiError(error)) throw new ProviderError(FIELD, describeRejection(error));
    throw error;
  }
}

function describeRejection({ message, reason, details }: ApiError): string {
  if (reason === 'forbidden') return `the Job may not be created or read: ${message}`;
  const [cause] = details?.causes ?? [];
  return cause === undefined
    ? `the Job was rejected: ${message}`
    : `the Job was rejected: ${cause.field}: ${cause.message}`;
}

async function evaluateJob(job: Job, provider: JobProvider, context: ProviderContext): Promise<ProviderResult> {
  const { namespace, name, deletionTimestamp } = job.metadata;
  const jobPods = await listJobPods(job, provider, context);
  await endFinishedPods(jobPods, context);
  const outcome = hasHiddenSuccess(job, jobPods) ? SUCCESS : getOutcome(job);
  if (outcome === undefined && deletionTimestamp !== undefined) {
    throw new ProviderError(FIELD, `Job ${namespace}/${name} was deleted before it ended`);
  }
  if (outcome === undefined) {
    const stuck = findUnschedulable(jobPods, context);
    if (stuck) return { ...pollAgain(`is waiting for Job ${name}. ${stuck}`, createdAt(job)), unschedulable: true };
    const refusal = jobPods.length === 0 ? await findRefusal(job, context) : undefined;
    const progress = refusal === undefined ? describeProgress(job) : `, whose pod was rejected: ${refusal}`;
    return pollAgain(`is waiting for Job ${name}${progress}`, createdAt(job));
  }
  return {
    phase: outcome.phase,
    message: await describeJobEnd(job, jobPods.at(-1)?.own, outcome.reason, context),
    displayValue: name,
    startedAt: createdAt(job),
  };
}

interface JobOutcome {
  phase: 'Successful' | 'Failed';
  reason: string;
}

const SUCCESS: JobOutcome = { phase: 'Successful', reason: '' };

function getOutcome({ status }: Job): JobOutcome | undefined {
  const trueConditions = (status?.conditions ?? []).filter((condition) => condition.status === 'True');
  if (trueConditions.some(({ type }) => type === 'Complete')) return SUCCESS;
  const failed = findCondition(trueConditions, 'Failed');
  return failed && { phase: 'Failed', reason: failed.reason ?? 'it failed' };
}

function describeProgress({ status: { active = 0, failed = 0 } = {} }: Job): string {
  if (failed > 0) return `, ${failed} of its pods failed`;
  return active === 0 ? ', which has no active pods yet' : '';
}

const createdAt = ({ metadata }: Job) => metadata.creationTimestamp;

function pollAgain(pending: string, startedAt: string | undefined): Extract<ProviderResult, { pending: string }> {
  return { pending, againInMs: POLL_INTERVAL_MS, ...(startedAt !== undefined && { startedAt }) };
}
