/**
 * Decides the next step of `holdfast move` for one world, from objects alone, so that any later run continues the move.
 * The old claim is deleted under a finalizer before its successor's volume is chosen. No pod can mount a terminating claim,
 * so a lock that still exists then proves that the copy is current.
 */
import { COMPUTE_GROUP, LOCK_LABEL } from '../../../crds/api.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { Node, PersistentVolume, PersistentVolumeClaim, Pod } from '../../../crds/kubernetes.ts';
import { setFinalizer } from '../../deletion/finalizer.ts';
import { isLocalTo } from '../../pods/local-worlds.ts';
import { isScheduled, isTerminating } from '../../pods/predicates.ts';
import { isSettled } from '../../restic/backup.ts';
import { lockOf } from '../../restic/claim-lock.ts';
import { shortHash } from '../../util/hash.ts';
import { fieldsOf, itemsOf } from '../../util/plain-json.ts';
import { WORLD_ANNOTATION, worldIdOf } from './observation.ts';

/** The label and the annotation of a move's backup and new volume, until it ends. Also the old claim's finalizer. */
export const MOVE = `${COMPUTE_GROUP}/move`;

export interface Move {
  node: string;
  namespace: string;
  claim: string;
  /** That of the old claim. */
  uid: string;
}

/** Only a volume's annotation has these, because whoever can write to the namespace can forge a backup's. */
interface Swap extends Move {
  backupUid: string;
  old: PersistentVolumeClaim;
  /** What the new volume had as that of the temporary claim. */
  before: PersistentVolume['spec'];
}

export function readMove({ metadata }: ComputeNodeBackup | PersistentVolume): Partial<Swap> {
  try {
    return fieldsOf(JSON.parse(metadata.annotations?.[MOVE] ?? ''));
  } catch {
    return {};
  }
}

export const moveKeys = (move: Move) => ({ labels: { [MOVE]: 'true' }, annotations: { [MOVE]: JSON.stringify(move) } });

/** The name of the temporary claim and of its restore. */
export const nameFor = ({ claim, uid }: Move): string =>
  `${claim.slice(0, 40).replace(/[-.]+$/, '')}-copy-${shortHash(uid)}`;

export interface MoveObservation {
  move: Move;
  /** A stand-in with its name, if the Node is gone. */
  node: Node;
  claim?: PersistentVolumeClaim;
  /** Must be read after `claim`. */
  backup?: ComputeNodeBackup;
  temporary?: PersistentVolumeClaim;
  restore?: ComputeNodeBackup;
  /** The volume with the label, or else that of `temporary`. */
  copy?: PersistentVolume;
  /** The volume of the old claim. */
  original?: PersistentVolume;
  /** Those of the namespace, once there is a copy. */
  pods: readonly Pod[];
  backups: readonly ComputeNodeBackup[];
}

type Subject = ComputeNodeBackup | PersistentVolume | PersistentVolumeClaim;

/** A patch or a deletion needs its object's resourceVersion, unless it has `isUnconditional`. */
export type MoveWrite =
  | { verb: 'backUp' | 'restore' }
  | { verb: 'create' | 'delete'; object: Subject }
  | { verb: 'patch'; object: Subject; body: Record<string, unknown>; isUnconditional?: boolean };

export interface MoveStep {
  text: string;
  /** In this order. A step without any waits. */
  writes?: MoveWrite[];
  /** `Undoing` cleans up after the failure in `text`, and `Stuck` needs a person. */
  state?: 'Undoing' | 'Stuck' | 'Moved';
}

const patch = (object: Subject, body: Record<string, unknown>): MoveWrite => ({ verb: 'patch', object, body });
const remove = (object: Subject | undefined): MoveWrite[] =>
  object && !isTerminating(object) ? [{ verb: 'delete', object }] : [];
const createClaim = (metadata: Subject['metadata'], spec: PersistentVolumeClaim['spec']): MoveWrite => ({
  verb: 'create',
  object: { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec },
});
const NO_KEYS = { labels: { [MOVE]: null }, annotations: { [MOVE]: null } };
const RETAIN = { persistentVolumeReclaimPolicy: 'Retain' };
const hasFinalizer = ({ metadata }: Subject): boolean => metadata.finalizers?.includes(MOVE) === true;
const release = (claim: Subject | undefined): MoveWrite[] =>
  claim && hasFinalizer(claim) ? [patch(claim, setFinalizer(claim, false, MOVE))] : [];
const unlock = (backup: Subject | undefined): MoveWrite[] =>
  backup ? [patch(backup, { metadata: { ...NO_KEYS, labels: { [MOVE]: null, [LOCK_LABEL]: null } } })] : [];

/** The default message of a new object is about VMs. */
const messageOf = ({ status }: ComputeNodeBackup): string | undefined =>
  status?.reason === 'WaitingForController' ? 'Waiting for the controller' : (status?.restore ?? status)?.message;

export const describeWayOn = ({ claim, namespace }: Move): string =>
  `To go on, run this command again. To give up: holdfast unlock ${claim} -n ${namespace}`;

export function planMove(observation: MoveObservation): MoveStep {
  const { move, node, claim, backup, temporary, restore, copy } = observation;
  const swap = copy && (readMove(copy) as Swap);
  const isInPlace = claim !== undefined && claim.metadata.uid === move.uid && !isTerminating(claim);
  if (copy && swap?.old && !isInPlace) return planSwap(observation, copy, swap);
  const stale = findStaleness(observation);
  if (stale !== undefined && (backup ?? temporary ?? restore ?? copy)) return abandon(observation, stale);
  if (!isInPlace) {
    const way = backup ? ` To end the move: holdfast unlock ${move.claim} -n ${move.namespace}` : '';
    return { state: 'Stuck', text: `The claim was deleted or replaced. holdfast restore brings a backup back.${way}` };
  }
  if (backup === undefined)
    return node.metadata.uid === undefined
      ? { state: 'Stuck', text: `Node ${move.node} is gone, so only holdfast restore can bring the world back.` }
      : { text: 'Locking the claim', writes: [{ verb: 'backUp' }] };
  if (!isSettled(backup)) return { text: messageOf(backup) ?? `Backing up to ${backup.spec.repository}` };
  return copy && swap?.old ? retireClaim(observation, claim) : planCopy(observation, claim, backup);
}

/** Why the backup may lack what is on the old volume. Nothing ever adds a lock again. */
function findStaleness({ backup, backups, copy }: MoveObservation): string | undefined {
  if (backup?.status?.phase === 'Failed' && backup.status.reason !== 'Unlocked')
    return `ComputeNodeBackup ${backup.metadata.name} has failed: ${backup.status.message}`;
  const { backupUid = backup?.metadata.uid } = copy ? readMove(copy) : {};
  if (backup === undefined || lockOf(backup) !== 'all' || backupUid !== backup.metadata.uid)
    return 'The claim was unlocked, so a server may have run since the backup';
  // The lock does not keep restic out.
  const restore = backups.find(
    ({ spec, status }) =>
      spec.claim === backup.spec.claim &&
      spec.restore !== undefined &&
      (status?.restore?.phase !== 'Failed' || status.restore.startedAt !== undefined) &&
      !(Date.parse(status?.restore?.completedAt ?? '') < Date.parse(backup.status?.startedAt ?? '')),
  );
  return restore && `ComputeNodeBackup ${restore.metadata.name} restores other files to the claim`;
}

/** The copy's volume is deleted if its own policy says so. Its annotation goes last, because a later run finds the move by it. */
function abandon(observation: MoveObservation, problem: string, first: MoveWrite[] = []): MoveStep {
  const { claim, backup, temporary, restore, copy } = observation;
  const { before } = copy ? readMove(copy) : {};
  const giveBack = copy && before ? [patch(copy, { metadata: NO_KEYS, spec: before })] : [];
  return {
    state: 'Undoing',
    text: `${problem}. The world stays on its old volume. To start over, run this command again.`,
    writes: [...first, ...release(claim), ...remove(restore), ...remove(temporary), ...unlock(backup), ...giveBack],
  };
}

function planCopy(observation: MoveObservation, claim: PersistentVolumeClaim, backup: ComputeNodeBackup): MoveStep {
  const { move, node, temporary, restore, copy, original } = observation;
  const fail = (problem: string): MoveStep => ({
    state: 'Undoing',
    text: `${problem}. The world is locked on its old volume. ${describeWayOn(move)}`,
    writes: [...remove(restore), ...remove(temporary)],
  });
  const name = nameFor(move);
  if (temporary === undefined && restore === undefined) {
    // Without labels, no schedule selects it. Provisioners take options from annotations.
    const metadata = { namespace: move.namespace, name, annotations: ownAnnotationsOf(claim) };
    const spec = { ...claim.spec, volumeName: undefined, dataSource: undefined, dataSourceRef: undefined };
    return { text: `Creating the claim ${name}`, writes: [createClaim(metadata, spec)] };
  }
  if (temporary === undefined || isTerminating(temporary)) return fail(`The claim ${name} was deleted`);
  if (copy && isLocalTo(copy, node))
    return fail(`The new volume ${copy.metadata.name} is on node ${move.node} too. Provide one on another node`);
  if (restore === undefined) return { text: `Restoring into ${name}`, writes: [{ verb: 'restore' }] };
  if (restore.metadata.annotations?.[MOVE] !== copyIdOf(observation)) return fail('The copy is of an earlier attempt');
  const [{ phase } = {}, message] = [restore.status?.restore, messageOf(restore)];
  if (phase === 'Failed') return fail(`The restore of ${backup.metadata.name} has failed: ${message}`);
  if (phase !== 'Completed' || !isSettled(restore) || !copy || !original)
    return { text: message ?? `Restoring into ${name}` };
  const { persistentVolumeReclaimPolicy, claimRef } = copy.spec ?? {};
  const before = { persistentVolumeReclaimPolicy, claimRef };
  const swap: Swap = { ...move, backupUid: backup.metadata.uid ?? '', old: claim, before };
  return {
    text: `Verified the copy on volume ${copy.metadata.name}`,
    writes: [patch(original, { spec: RETAIN }), patch(copy, { metadata: moveKeys(swap), spec: RETAIN })],
  };
}

/** A restore vouches only for the backup and the claim that it was created for. */
export const copyIdOf = ({ backup, temporary }: MoveObservation): string =>
  `${backup?.metadata.uid} ${temporary?.metadata.uid}`;

const BINDING_ANNOTATION = /^((pv|volume)\.kubernetes\.io\/|volume\.beta\.kubernetes\.io\/storage-provisioner$)/;

const ownAnnotationsOf = ({ metadata: { annotations = {} } }: Subject): Record<string, string> =>
  Object.fromEntries(Object.entries(annotations).filter(([key]) => !BINDING_ANNOTATION.test(key)));

/** Kubernetes keeps a claim for any pod that has a node, even one that only reads or has ended. */
function waitForPods({ move, pods }: MoveObservation): MoveStep | undefined {
  const isClaim = (volume: unknown) => fieldsOf(fieldsOf(volume).persistentVolumeClaim).claimName === move.claim;
  const pod = pods.find((each) => isScheduled(each) && itemsOf(each.spec.volumes).some(isClaim));
  const fix = pod && isTerminating(pod) ? '' : '. Delete it';
  return pod && { text: `Waiting until pod ${pod.metadata.name} is gone, because it has the claim${fix}` };
}

function retireClaim(observation: MoveObservation, claim: PersistentVolumeClaim): MoveStep {
  const { temporary, copy } = observation;
  if (temporary) return { text: `Deleting the claim ${temporary.metadata.name}`, writes: remove(temporary) };
  const text = 'Deleting the old claim';
  const save = patch(copy!, { metadata: moveKeys({ ...readMove(copy!), old: claim } as Swap) });
  const writes = hasFinalizer(claim) ? [save, ...remove(claim)] : [patch(claim, setFinalizer(claim, true, MOVE))];
  return waitForPods(observation) ?? { text, writes };
}

function planSwap(observation: MoveObservation, copy: PersistentVolume, swap: Swap): MoveStep {
  const { move, claim, original, temporary } = observation;
  const { namespace, claim: name, uid } = move;
  const isOld = claim?.metadata.uid === uid;
  if (claim?.status?.phase === 'Bound' && !isOld) return finish(observation, claim, copy, swap);
  if (temporary) return { text: `Deleting the claim ${temporary.metadata.name}`, writes: remove(temporary) };
  const chosen = [copy, original].find((each) => each?.spec?.claimRef?.name === name && each.spec.claimRef.uid !== uid);
  const volume = chosen ?? (findStaleness(observation) === undefined ? copy : original);
  if (volume === undefined)
    return { state: 'Stuck', text: `The old volume is gone, and volume ${copy.metadata.name} may be out of date.` };
  const text = `Binding the claim to volume ${volume.metadata.name}`;
  const boundUid = volume.spec?.claimRef?.uid;
  if (!chosen || (boundUid !== undefined && boundUid !== claim?.metadata.uid)) {
    // Without a UID, it binds to the next claim of this name, whoever creates that.
    const claimRef = { namespace, name, uid: null, resourceVersion: null };
    return waitForPods(observation) ?? { text, writes: [patch(volume, { spec: { claimRef } })] };
  }
  // A binder that has not seen the volume's change would give the claim an empty one.
  if (volume.status?.phase !== 'Available') return { text };
  if (claim !== undefined)
    return isOld ? { text: 'Waiting until the old claim is gone', writes: release(claim) } : { text };
  // As a chart creates it. The binder sets the volume's name.
  const spec = { ...swap.old.spec, volumeName: undefined };
  return { text, writes: [createClaim({ namespace, name, ...metadataOf(swap.old) }, spec)] };
}

/** What an owner has set on the `next` claim is newer. */
const metadataOf = (old: Subject, next?: Subject) => ({
  labels: { ...old.metadata.labels, ...next?.metadata.labels },
  annotations: { ...ownAnnotationsOf(old), ...next?.metadata.annotations, [WORLD_ANNOTATION]: worldIdOf(old) },
  ownerReferences: next?.metadata.ownerReferences ?? old.metadata.ownerReferences,
});

function finish(observation: MoveObservation, claim: PersistentVolumeClaim, copy: Subject, swap: Swap): MoveStep {
  const { backup, restore } = observation;
  const { old, before } = swap;
  const { volumeName } = claim.spec ?? {};
  const { managedFields } = fieldsOf(old.metadata);
  // Server-side apply, as in Helm 4, refuses to change fields of another manager. A write takes those that it changes.
  const adopt: MoveWrite[] = [
    patch(claim, { metadata: metadataOf(old, claim) }),
    { verb: 'patch', object: claim, body: { metadata: { managedFields } }, isUnconditional: true },
  ];
  if (volumeName === copy.metadata.name) {
    const spec = { persistentVolumeReclaimPolicy: before?.persistentVolumeReclaimPolicy };
    return {
      state: 'Moved',
      text: `Moved to volume ${volumeName}. The old volume is retained. To delete it: kubectl delete pv ${old.spec?.volumeName}`,
      writes: [...adopt, ...remove(restore), ...unlock(backup), patch(copy, { metadata: NO_KEYS, spec })],
    };
  }
  const stale = findStaleness(observation);
  if (volumeName === old.spec?.volumeName) return abandon(observation, stale ?? 'The copy was out of date', adopt);
  if (stale !== undefined) return abandon(observation, stale);
  return {
    state: 'Stuck',
    text: `The claim was created again on volume ${volumeName}, which does not have the world. Delete the claim, and run this command again.`,
  };
}
