/** Creates and follows the ComputeNodeBackups that lock a claim and stop its servers, such as restores. */
import { UserFacingError } from '../../../core/errors.ts';
import { compareAge, isSettled } from '../../../core/restic/backup.ts';
import { shortHash } from '../../../core/util/hash.ts';
import { printable } from '../../../core/util/printable.ts';
import { COMPUTE_API_VERSION, COMPUTE_NODE_BACKUP, LOCK_LABEL } from '../../../crds/api.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { computeNodeBackups } from '../../../kubernetes/resource-types.ts';
import { reviewSelf } from '../../../kubernetes/self-review.ts';
import { listRepositories, readExisting } from '../compute-node/read.ts';
import { follow } from '../follow.ts';

type Spec = ComputeNodeBackup['spec'];
export type Stop = NonNullable<Spec['stop']>;

/** How long the controller has to take a stop up. The wait for players does not count. */
const VALID_MS = 300_000;
const MAX_REASON_LENGTH = 1024;

/** With the API server's time, a wrong local clock cannot make the stop expire. */
export async function requestStop(client: KubernetesClient, reason: string | undefined): Promise<Stop> {
  const { user, serverTimeMs } = await reviewSelf(client);
  const notAfter = new Date(serverTimeMs + VALID_MS).toISOString();
  return { user, reason: reason?.slice(0, MAX_REASON_LENGTH), notAfter };
}

/** The name depends on the last of `backups` for this purpose, so of two people who ask at once, only one succeeds. */
export function buildBackup(
  namespace: string,
  purpose: string,
  spec: Spec & { claim: string },
  backups: readonly ComputeNodeBackup[],
): ComputeNodeBackup {
  const earlier = backups.filter((each) => each.spec.claim === spec.claim && each.metadata.name.includes(purpose));
  const uids = earlier.sort(compareAge).map(({ metadata }) => metadata.uid);
  const suffix = `-${purpose}-${shortHash([spec.claim, ...uids].join())}`;
  const name = spec.claim.slice(0, 63 - suffix.length).replace(/[-.]+$/, '') + suffix;
  const metadata = { namespace, name, labels: spec.stop && { [LOCK_LABEL]: 'all' } };
  return { apiVersion: COMPUTE_API_VERSION, kind: COMPUTE_NODE_BACKUP.kind, metadata, spec };
}

/** A repository that takes backups: `wanted`, or else `preferred`, or else the only one. @throws UserFacingError */
export async function chooseRepository(
  client: KubernetesClient,
  namespace: string,
  wanted: string | undefined,
  preferred?: string,
): Promise<string> {
  const all = await listRepositories(client, { namespace });
  const names = all.flatMap(({ metadata, spec }) => (spec.readOnly ? [] : metadata.name));
  const name = wanted ?? (names.length === 1 ? names[0] : preferred);
  if (name !== undefined && names.includes(name)) return name;
  const problem = wanted === undefined ? '--repository is needed' : `--repository is "${wanted}"`;
  throw new UserFacingError(`${problem}: the writable repositories in ${namespace} are: ${names.join(', ') || 'none'}`);
}

export const hasSucceeded = ({ spec, status }: ComputeNodeBackup): boolean =>
  spec.restore ? status?.restore?.phase === 'Completed' : status?.snapshot !== undefined;

/** That of its restore, once the backup has ended. The default status also speaks of VMs. */
export function progressOf({ status }: ComputeNodeBackup): { phase: string; message?: string } {
  const { phase = 'Pending', reason, message } = status?.restore ?? status ?? {};
  return { phase, message: reason === 'WaitingForController' ? 'Waiting for the controller' : message };
}

/** What it does or waits for, or why it has failed. */
export function describeProgress(backup: ComputeNodeBackup): string {
  const { spec, status } = backup;
  const { phase, message } = progressOf(backup);
  return printable(`${spec.claim}: ${status?.restore ? 'restore' : 'backup'} ${phase}${message ? `. ${message}` : ''}`);
}

/** Most steps take less, and their messages describe a fault that has not happened. */
const QUIET_MS = 3_000;

/** Returns them once all have ended, or the time is up. `onProgress` gets each state once, if it lasts. */
export async function followBackups(
  client: KubernetesClient,
  backups: readonly ComputeNodeBackup[],
  { timeoutMs, onProgress }: { timeoutMs: number; onProgress: (line: string) => void },
): Promise<readonly ComputeNodeBackup[]> {
  const toReading = (current: readonly ComputeNodeBackup[], lines = current.map(describeProgress)) => ({
    current,
    lines,
    outcome: { state: current.every(isSettled) ? ('completed' as const) : ('progressing' as const) },
  });
  let dueMs = new Map<string, number>();
  const { current } = await follow(
    {
      initial: toReading(backups),
      read: async () =>
        toReading(await Promise.all(backups.map(({ metadata }) => readExisting(client, computeNodeBackups, metadata)))),
      whenUnreadable: (last, problem) => toReading(last.current, [`The status cannot be read: ${problem}`]),
      onProgress({ lines }) {
        const nowMs = performance.now();
        dueMs = new Map(lines.map((line) => [line, dueMs.get(line) ?? nowMs + QUIET_MS]));
        for (const [line, atMs] of dueMs) {
          if (atMs > nowMs) continue;
          onProgress(line);
          dueMs.set(line, Number.POSITIVE_INFINITY);
        }
      },
    },
    timeoutMs,
  );
  return current;
}
