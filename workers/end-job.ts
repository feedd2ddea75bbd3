/** Ends a Job of the chart whose pod got a container that never exits, such as a mesh's classic proxy or a telemetry agent. */
import type { Pod } from '../crds/kubernetes.ts';
import type { KubernetesClient } from '../kubernetes/client.ts';
import { pause } from '../kubernetes/deadline.ts';
import { jobs, type ObjectRef, pods } from '../kubernetes/resource-types.ts';

type Client = Pick<KubernetesClient, 'get' | 'patch'>;

/** The container that runs this, in deploy/chart/templates/_jobs.tpl. */
const OWN_CONTAINER = 'end-job';
const POLL_MS = 1_000;
const READ_TIMEOUT_MS = 3_000;
/** A proxy may still be starting. But a pod without one needs no API server, and must end even if it reaches none. */
const FIRST_ANSWER_MS = 30_000;

/** Returns once no injected container keeps the Job from completing. @throws ApiError if the pod cannot be read at first. */
export async function endJob(client: Client, ref: ObjectRef, container: string): Promise<void> {
  let giveUpAt = performance.now() + FIRST_ANSWER_MS;
  for (; ; await pause(POLL_MS, undefined)) {
    try {
      const pod = await client.get(pods, ref, { timeoutMs: READ_TIMEOUT_MS });
      giveUpAt = Number.POSITIVE_INFINITY;
      if (await tryToEnd(client, pod, container)) return;
    } catch (error) {
      if (performance.now() >= giveUpAt) throw error;
    }
  }
}

async function tryToEnd(client: Client, { metadata, spec, status }: Pod, container: string): Promise<boolean> {
  if (spec.containers.every(({ name }) => name === container || name === OWN_CONTAINER)) return true;
  const exitCode = status?.containerStatuses?.find(({ name }) => name === container)?.state?.terminated?.exitCode;
  // After a failure the Job waits for its deadline. To fail the pod would need permission to patch the controller's too.
  if (exitCode !== 0) return false;
  const job = { namespace: metadata.namespace, name: metadata.ownerReferences?.[0]?.name ?? '' };
  // An Indexed Job that is scaled to zero deletes its pod, and is Complete.
  await client.patch(jobs, job, { kind: 'merge', body: { spec: { completions: 0, parallelism: 0 } } });
  return true;
}
