/** Keeps one connection for each namespace with members, shared by the Releases that reach it in the same way. */
import { formatErrorLine } from '../../../core/errors.ts';
import { Listeners } from '../../../kubernetes/listeners.ts';
import { NamespaceConnection } from './connection.ts';
import { type RemoteAccess, RemoteCluster } from './remote-cluster.ts';
import type { ClusterRef, MemberClusters } from './types.ts';

const IDLE_TIMEOUT_MS = 120_000;
const SWEEP_INTERVAL_MS = 10_000;
const TOPIC = 'changes';

export function createMemberClusters(options: RemoteAccess): MemberClusters {
  const { client, log } = options;
  const listeners = new Listeners<string>((error) =>
    log.warn({ problem: formatErrorLine(error) }, 'failed to handle a change to the members of a Release'),
  );
  const entries = new Map<string, { cluster: NamespaceConnection | RemoteCluster; usedAt: number }>();
  let isStopped = false;

  function connect({ releaseNamespace, remote }: ClusterRef): NamespaceConnection | RemoteCluster {
    const onChange = (): void => listeners.emit(TOPIC, releaseNamespace);
    if (remote === undefined) return new NamespaceConnection({ client, log, namespace: releaseNamespace, onChange });
    const secret = { namespace: releaseNamespace, name: remote.kubeconfigSecret };
    return new RemoteCluster({ ...options, ...remote, secret, onChange });
  }

  async function closeUnusedSince(time: number): Promise<void> {
    const unused = [...entries].filter(([, { usedAt }]) => usedAt <= time);
    for (const [key] of unused) entries.delete(key);
    await Promise.all(unused.map(([, { cluster }]) => cluster.stop()));
  }

  const sweeper = setInterval(() => void closeUnusedSince(performance.now() - IDLE_TIMEOUT_MS), SWEEP_INTERVAL_MS);
  return {
    get(ref) {
      const key = [ref.releaseNamespace, ref.remote?.kubeconfigSecret, ref.remote?.namespace, ref.remote?.hosts].join(
        '/',
      );
      const cluster = entries.get(key)?.cluster ?? connect(ref);
      entries.set(key, { cluster, usedAt: performance.now() });
      // A late caller must not leave watches that keep the process alive.
      if (isStopped) void cluster.stop();
      return cluster;
    },
    onChange: (listener) => listeners.add(TOPIC, listener),
    stop() {
      isStopped = true;
      clearInterval(sweeper);
      return closeUnusedSince(Number.POSITIVE_INFINITY);
    },
  };
}
