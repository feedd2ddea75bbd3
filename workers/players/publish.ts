/** Writes each namespace's player counts to a Lease there, which only those with a role in it can read. */
import type { RecorderPorts } from '../../activities/ports.ts';
import { formatPlayers, type PlayerTotal, RENEW_PLAYERS_MS } from '../../core/outcome/player-totals.ts';
import { PLAYERS_LEASE } from '../../crds/api.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { apiVersionOf, leases } from '../../kubernetes/resource-types.ts';
import { startLoop } from '../reconcile-loop.ts';

const INTERVAL_MS = 2_000;

export function publishPlayers(
  { client, log, nowMs }: Pick<RecorderPorts, 'client' | 'log' | 'nowMs'>,
  countPlayers: () => PlayerTotal[],
): () => void {
  let totals = new Map<string | undefined, PlayerTotal[]>();
  const written = new Map<string | undefined, { text: string; atMs: number }>();
  return startLoop({
    log,
    failureMessage: 'failed to write the player counts',
    concurrency: 4,
    resyncMs: INTERVAL_MS,
    list() {
      totals = Map.groupBy(countPlayers(), ({ workload }) => workload.metadata.namespace);
      return [...new Set([...totals.keys(), ...written.keys()])].map((namespace) => ({
        namespace,
        name: PLAYERS_LEASE,
      }));
    },
    async reconcile(ref, signal): Promise<void> {
      const counted = totals.get(ref.namespace);
      if (counted === undefined) {
        written.delete(ref.namespace);
        return void (await client.delete(leases, ref, { signal }).catch((error: unknown) => {
          // A deleted namespace takes the Lease with it, and the controller's Role if it has one there.
          if (!isApiError(error, 'notFound', 'forbidden')) throw error;
        }));
      }
      const annotations = formatPlayers(counted);
      const [text, atMs, last] = [JSON.stringify(annotations), nowMs(), written.get(ref.namespace)];
      if (last?.text === text && atMs - last.atMs < RENEW_PLAYERS_MS) return;
      const spec = { renewTime: new Date(atMs).toISOString().replace('Z', '000Z') };
      const body = { apiVersion: apiVersionOf(leases), kind: leases.kind, metadata: { ...ref, annotations }, spec };
      await client.patch(leases, ref, { kind: 'apply', body, force: true }, { signal });
      written.set(ref.namespace, { text, atMs });
    },
  });
}
