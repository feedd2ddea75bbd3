/** Describes a finished Job: the exit code and log tail of its last pod, with Secret values redacted. */
import type { ContainerStatus, Pod } from '../../../crds/kubernetes.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { formatOutputTail, maskPodSecrets, maskVariables } from './pod-output.ts';
import type { Job, ProviderContext } from './types.ts';

const TAIL_LINES = 5;
const LIMIT_BYTES = 16_384;

/** `pod` has no injected containers. `reason` comes from the Job's Failed condition. An unavailable log does not throw. */
export async function describeJobEnd(
  job: Job,
  pod: Pod | undefined,
  reason: string,
  context: ProviderContext,
): Promise<string> {
  const { namespace, name } = job.metadata;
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
    container?.name ?? pod.spec.containers[0]?.name ?? '',
  );
  return joinParts(start, ended, log);
}

const joinParts = (...parts: string[]) => parts.filter((part) => part !== '').join('; ');

/** Prefers a container that failed. */
function selectContainer({ status }: Pod): ContainerStatus | undefined {
  const all = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
  const failed = all.find(({ state }) => (state?.terminated?.exitCode ?? 0) !== 0);
  return failed ?? status?.containerStatuses?.[0];
}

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
