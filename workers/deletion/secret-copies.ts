/** The leader keeps the copies of core/deletion/secret-copy.ts. It may not watch Secrets, so it reads them each minute and for each new game. */
import { isDeepStrictEqual } from 'node:util';
import pLimit from 'p-limit';
import type { RecorderPorts } from '../../activities/ports.ts';
import { listSecretKeys, planSecretCopy, secretCopyName } from '../../core/deletion/secret-copy.ts';
import { classifyContainers, listProcesses } from '../../core/pods/game-containers.ts';
import { isActive } from '../../core/pods/predicates.ts';
import type { SecretKey } from '../../crds/credentials.ts';
import type { WorkloadOrGuard } from '../../crds/game-workload.ts';
import type { Pod, Secret } from '../../crds/kubernetes.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { recordWarning } from '../../kubernetes/event-recorder.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { secrets } from '../../kubernetes/resource-types.ts';
import { listServers, listWorkloadsAndGuards, type ServerPorts } from '../players/servers.ts';
import { type Key, type Requeue, startLoop } from '../reconcile-loop.ts';
import { settleEach } from '../settle.ts';

const RESYNC_MS = 2_000;
const REREAD_MS = 60_000;
const CONCURRENT_WRITES = 4;
/** The containers whose start the keys `first_*` are from. */
const PROCESSES_ANNOTATION = 'holdfast.dev/processes';

type CopyPorts = Pick<RecorderPorts, 'client' | 'log' | 'monotonicMs' | 'recorder'> &
  ServerPorts & { isStandby(): boolean };
type Originals = Map<string, Secret['data']>;
type Server = { pod: Pod; processes: string };

/** What has been copied for a workload. */
interface Copied {
  readAtMs: number;
  refs: SecretKey[];
  originals: Originals;
  /** The processes of each pod, by its UID. */
  servers: Map<string | undefined, string>;
}

/** Returns the function that ends the leader's term. */
export function keepSecretCopies(ports: CopyPorts): () => void {
  const copied = new Map<string | undefined, Copied>();
  const limit = pLimit(CONCURRENT_WRITES);
  let users = new Map<string | undefined, { workload: WorkloadOrGuard; refs: SecretKey[] }>();
  return startLoop({
    log: ports.log,
    failureMessage: "failed to copy the Secrets of a server's query and hooks; retrying",
    concurrency: CONCURRENT_WRITES,
    resyncMs: RESYNC_MS,
    isEnabled: () => !ports.isStandby(),
    list(): Key[] {
      users = new Map();
      for (const workload of listWorkloadsAndGuards(ports)) {
        const { namespace, uid } = workload.metadata;
        const refs = listSecretKeys(workload, (name) => ports.stores.hookTemplates.get({ namespace, name }));
        if (refs.length > 0) users.set(uid, { workload, refs });
      }
      for (const uid of copied.keys()) if (!users.has(uid)) copied.delete(uid);
      return [...users.values()].map(({ workload }) => workload.metadata);
    },
    async reconcile({ namespace, uid }, signal): Promise<Requeue> {
      const { workload, refs = [] } = users.get(uid) ?? {};
      if (workload === undefined) return undefined;
      const servers = listRunning(ports, workload);
      const last = copied.get(uid);
      const isCopied = ({ pod, processes }: Server): boolean => last?.servers.get(pod.metadata.uid) === processes;
      const isRecent = last && ports.monotonicMs() - last.readAtMs < REREAD_MS && isDeepStrictEqual(last.refs, refs);
      if (servers.length === 0 || (isRecent && servers.every(isCopied))) return undefined;
      const originals = await readOriginals(ports, namespace, refs, signal);
      const isSame = isDeepStrictEqual([last?.refs, last?.originals], [refs, originals]);
      const next: Copied = { readAtMs: ports.monotonicMs(), refs, originals, servers: new Map() };
      copied.set(uid, next);
      const copy = async (server: Server): Promise<void> => {
        if (!(isSame && isCopied(server))) await limit(() => writeCopy(ports, server, next, signal));
        next.servers.set(server.pod.metadata.uid, server.processes);
      };
      return await settleEach(servers, copy).then(
        () => undefined,
        (error: unknown) => reportRefusal(ports, workload, error),
      );
    },
  });
}

/** Such as that of a quota. @throws any other error. */
function reportRefusal({ recorder }: CopyPorts, workload: WorkloadOrGuard, error: unknown): Requeue {
  if (!isApiError(error, 'forbidden', 'invalid')) throw error;
  const message = `A server has no copy of its Secrets, so its stop would stall if they were deleted or changed: ${error.message}`;
  recordWarning(recorder, workload, 'Copy', { reason: 'SecretNotCopied', message });
  return { afterMs: REREAD_MS };
}

const listRunning = (ports: ServerPorts, workload: WorkloadOrGuard): Server[] =>
  listServers(ports, workload)
    .filter(isActive)
    .map((pod) => ({ pod, processes: listProcesses(pod, classifyContainers(pod, workload).possible).join() }))
    .filter(({ processes }) => processes !== '');

async function readOriginals(
  { client }: CopyPorts,
  namespace: string | undefined,
  refs: readonly SecretKey[],
  signal: AbortSignal,
): Promise<Originals> {
  const originals: Originals = new Map();
  for (const name of new Set(refs.map((ref) => ref.name)))
    try {
      originals.set(name, (await client.get(secrets, { namespace, name }, { signal })).data);
    } catch (error) {
      // The query or the hook reports these.
      if (!isApiError(error, 'notFound', 'forbidden')) throw error;
    }
  return originals;
}

async function writeCopy(
  { client }: CopyPorts,
  { pod, processes }: Server,
  { refs, originals }: Copied,
  signal: AbortSignal,
): Promise<void> {
  if (originals.size === 0) return;
  const { namespace, name, uid = '' } = pod.metadata;
  const ref = { namespace, name: secretCopyName(uid) };
  const stored = await findObject(client, secrets, ref, { signal });
  const hasRestarted = stored?.metadata.annotations?.[PROCESSES_ANNOTATION] !== processes;
  const data = planSecretCopy(refs, originals, stored?.data ?? {}, hasRestarted);
  if (!hasRestarted && isDeepStrictEqual(data, stored?.data ?? {})) return;
  const metadata = {
    ...ref,
    annotations: { [PROCESSES_ANNOTATION]: processes },
    // Not its workload, whose deletion in the foreground would take the copy first.
    ownerReferences: [{ apiVersion: 'v1', kind: 'Pod', name, uid }],
  };
  const body = { apiVersion: 'v1', kind: 'Secret', metadata, data };
  await client.patch(secrets, ref, { kind: 'apply', body, force: true }, { signal });
}
