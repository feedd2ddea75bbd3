/** Chooses the backup for each VM of a dead node, and reads the outcome of `recover` from a ComputeNode's status. */
import { isNodeLocal } from '../../../core/compute-node/disks/disk.ts';
import { isPlaced } from '../../../core/compute-node/observation.ts';
import { listAncestors } from '../../../core/compute-node/restore/lineage.ts';
import { activeRestore } from '../../../core/compute-node/restore/record.ts';
import { restoreStateOf } from '../../../core/compute-node/restore/state.ts';
import { formatErrorLine, UserFacingError } from '../../../core/errors.ts';
import { findNewestGoodBackup } from '../../../core/restic/listed.ts';
import { printable } from '../../../core/util/printable.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { type AcceptedCommand, type CommandOutcome, type OutcomeWait, waitForOutcome } from './commands.ts';
import { listVms } from './read.ts';
import { describePhase } from './status-text.ts';

export interface Candidate {
  vm: ComputeNode;
  backup?: ComputeNodeBackup;
  /** A newer backup that is not Ready. */
  skipped?: ComputeNodeBackup;
  /** A backup that the VM's disks do not descend from: `backup` itself if a user has named it, or else a newer one. */
  unrelated?: ComputeNodeBackup;
  /** `reattach` succeeds only if the controller finds that every claim has survived. Users cannot read volumes. */
  action: 'restore' | 'reattach' | 'noBackup' | 'recovered';
}

/** Includes the VMs that have left the node, so that the command can be run again. */
export function isOfNode(vm: ComputeNode, node: string): boolean {
  const { placement, recovery } = vm.status ?? {};
  if (placement?.node === node) return true;
  return restoreStateOf(vm).cause === 'nodeLost' && recovery?.node === node && recovery.phase !== 'Cancelled';
}

const isRecovered = (vm: ComputeNode, node: string): boolean =>
  vm.status?.placement?.node !== node && activeRestore(vm) === undefined;

/** What a recovery in `namespace` leaves on the node. It never throws, because that recovery must go on. */
export async function explainLeftOut(
  client: KubernetesClient,
  namespace: string,
  node: string,
): Promise<string | undefined> {
  const scope = `Only the VMs of namespace ${namespace} are included.`;
  const command = `holdfast vm recover --node ${node} -A`;
  try {
    const names = (await listVms(client, {}))
      .filter((vm) => vm.metadata.namespace !== namespace && isOfNode(vm, node) && !isRecovered(vm, node))
      .map(({ metadata }) => `${metadata.namespace}/${metadata.name}`);
    if (names.length === 0) return undefined;
    return `${scope} These VMs of node ${node} are left out: ${names.join(', ')}. To include them, run: ${command}`;
  } catch (error) {
    return isApiError(error, 'forbidden')
      ? `${scope} You may not list the VMs of all namespaces, so node ${node} may have others. Use -n for each namespace, or have an administrator run: ${command}`
      : `${scope} Node ${node} may have others, which could not be listed (${formatErrorLine(error)}). To include them, run: ${command}`;
  }
}

const isReady = ({ status }: ComputeNodeBackup): boolean => status?.phase === 'Completed';

/** @throws UserFacingError if `named` is not a good backup of this VM. */
export function toCandidate(
  vm: ComputeNode,
  node: string,
  backups: readonly ComputeNodeBackup[],
  named?: string,
): Candidate {
  const { namespace, name } = vm.metadata;
  const { recovery, uuid } = vm.status ?? {};
  if (isRecovered(vm, node)) {
    if (named === undefined || named === recovery?.backup) return { vm, action: 'recovered' };
    throw new UserFacingError(
      `--backup: computenode/${name} is already recovered. To get the data of ${named}, see holdfast vm restore`,
    );
  }
  const all = backups.filter(({ metadata }) => metadata.namespace === namespace);
  const ancestors = listAncestors(vm, all);
  const newestOf = (among: ComputeNodeBackup[]): ComputeNodeBackup | undefined =>
    findNewestGoodBackup(among, { name, uuid });
  // A second run must not undo the --backup of the first.
  const wanted = named ?? (recovery?.phase === 'Pending' ? recovery.backup : activeRestore(vm)?.backup);
  const backup = newestOf(all.filter(({ metadata }) => metadata.name === wanted));
  if (backup !== undefined)
    return { vm, backup, unrelated: ancestors.includes(backup) ? undefined : backup, action: 'restore' };
  if (named !== undefined)
    throw new UserFacingError(
      `--backup: ${named} is not a usable backup of computenode/${name} in a repository. See holdfast get backups`,
    );
  const newest = newestOf(ancestors);
  const newestOfAll = newestOf([...ancestors, ...all]);
  const unrelated = newestOfAll === newest ? undefined : newestOfAll;
  const ready = newestOf(ancestors.filter(isReady));
  if (newest && ready && !isReady(newest)) return { vm, backup: ready, skipped: newest, unrelated, action: 'restore' };
  if (newest !== undefined) return { vm, backup: newest, unrelated, action: 'restore' };
  return { vm, unrelated, action: isPlaced(vm) && isNodeLocal(vm, vm.status.placement) ? 'noBackup' : 'reattach' };
}

/** Calls `onProgress` with each new message of the VM. @throws UserFacingError if the command fails or the time is up. */
export function waitForRecovery(
  client: KubernetesClient,
  vm: ComputeNode,
  command: Omit<AcceptedCommand<'recover'>, 'name'>,
  { onProgress, ...wait }: Pick<OutcomeWait, 'failure' | 'timeoutSeconds'> & { onProgress(message: string): void },
): Promise<ComputeNode> {
  let shown: string | undefined;
  return waitForOutcome(client, vm, {
    ...wait,
    judge(current) {
      const outcome = recoveryOutcome(current, command);
      const message = printable(current.status?.message);
      if (outcome === 'pending' && message && message !== shown) onProgress(message);
      shown = message;
      return outcome;
    },
    describe: (current) => `It is ${describePhase(current.status)}`,
  });
}

/** Also that of `restore` and `undoRestore`. */
function recoveryOutcome(vm: ComputeNode, { uid, sequence }: Omit<AcceptedCommand<'recover'>, 'name'>): CommandOutcome {
  const { metadata, status = {} } = vm;
  const { recovery, phase, power, placement } = status;
  const { cause, request, stage } = restoreStateOf(vm);
  if (metadata.uid !== uid || metadata.deletionTimestamp !== undefined) return { failure: 'it was deleted' };
  if (recovery === undefined) return { failure: 'its status has lost the request' };
  if (recovery.sequence > sequence) return { failure: 'a later request replaced this one' };
  if (recovery.phase === 'Cancelled' && recovery.message !== undefined) return { failure: printable(recovery.message) };
  if (recovery.phase === 'Cancelled' && cause === 'nodeLost' && placement?.node === recovery.node)
    return { failure: `node ${recovery.node} is no longer out of service, so the VM stays there` };
  const hasNewPlacement = cause === 'nodeLost' ? placement?.node !== recovery.node : recovery.phase === 'Placed';
  const hasLostNewNode = status.reason === 'NodeUnreachable' && hasNewPlacement;
  if (phase === 'Failed' || phase === 'Lost' || hasLostNewNode) return { failure: `it is ${describePhase(status)}` };
  // A restore in place waits for a backup that is being taken, and the guest runs meanwhile.
  if (request !== 'none' || stage === 'copyingInPlace') return 'pending';
  const isSettled = power?.observedSequence === power?.sequence && (phase === 'Running' || phase === 'Stopped');
  return isSettled ? 'done' : 'pending';
}
