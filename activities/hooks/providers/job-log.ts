/** Describes a finished Job: the exit code and log tail of its last pod, with Secret values redacted. */
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { pods, type ResourceType } from '../../../kubernetes/resource-types.ts';
import { formatOutputTail, maskPodSecrets, maskVariables } from './pod-output.ts';
import type { Job, ProviderContext } from './types.ts';

interface JobPod extends KubernetesObject {
  status?: {
    reason?: string;
    containerStatuses?: ContainerStatus[];
    initContainerStatuses?: ContainerStatus[];
  };
}

interface ContainerStatus {
  name: string;
  state?: { terminated?: { exitCode: number; reason?: string } };
}

const PODS = pods as unknown as ResourceType<JobPod>;
const TAIL_LINES = 5;
const LIMIT_BYTES = 16_384;

/** `reason` comes from the Job's Failed condition. An unavailable log does not throw. */
export async function describeJobEnd(job: Job, reason: string, context: ProviderContext): Promise<string> {
  const { namespace, name } = job.metadata;
  const pod = await findLastPod(job, context);
  const start = reason === '' ? '' : `Job ${name}: ${reason}`;
  if (pod === undefined) return joinParts(start, `Job ${name} has no pods left`);
  const container = selectContainer(pod);
  const exit = container?.state?.terminated;
  const ended =
    exit === undefined || exit.exitCode === 0 ? '' : `container ${container?.name} exited with code ${exit.exitCode}`;
  await maskPodSecrets(job.spec.template.spec, context.secrets);
  const log = await readTail(
    context,
    job,
    { namespace, name: pod.metadata.name },
    container?.name ?? firstContainer(job),
  );
  return joinParts(start, ended, log);
}

const joinParts = (...parts: string[]) => parts.filter((part) => part !== '').join('; ');

async function findLastPod({ metadata }: Job, { ports, signal }: ProviderContext): Promise<JobPod | undefined> {
  const labelSelector = `batch.kubernetes.io/job-name=${metadata.name}`;
  const { items } = await ports.client.list(PODS, { namespace: metadata.namespace, labelSelector, signal });
  return items.sort((one, other) => createdAt(one).localeCompare(createdAt(other))).at(-1);
}

const createdAt = ({ metadata }: JobPod) => metadata.creationTimestamp ?? '';

/** Prefers a container that failed. */
function selectContainer({ status }: JobPod): ContainerStatus | undefined {
  const all = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
  const failed = all.find(({ state }) => (state?.terminated?.exitCode ?? 0) !== 0);
  return failed ?? status?.containerStatuses?.[0];
}

const firstContainer = (job: Job) => job.spec.template.spec.containers[0]?.name ?? '';

async function readTail(
  context: ProviderContext,
  job: Job,
  pod: { namespace?: string; name: string },
  container: string,
) {
  const { ports, secrets, signal } = context;
  try {
    const log = await ports.client.readLog(pod, { container, tailLines: TAIL_LINES, limitBytes: LIMIT_BYTES, signal });
    // Measure before redacting, which changes the length.
    const isTruncated = Buffer.byteLength(log) >= LIMIT_BYTES;
    const text = formatOutputTail(
      await maskVariables(secrets.redact(log), job.spec.template.spec, context),
      isTruncated,
    );
    if (text !== '') return `log: ${text}`;
    return isTruncated ? `the last line of pod ${pod.name} is too long to be shown` : `pod ${pod.name} wrote no log`;
  } catch (error) {
    if (!isApiError(error)) throw error;
    signal.throwIfAborted();
    const reason = error.reason === 'forbidden' ? 'the controller may not read it' : 'its node did not return it';
    return `the log of pod ${pod.name} is not shown, ${reason}`;
  }
}
