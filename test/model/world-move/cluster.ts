/** What surrounds `holdfast move`: the volume binder, a StatefulSet, its game, and Holdfast's controller. Each acts late at random. */
import { isScheduled, isTerminating } from '../../../core/pods/predicates.ts';
import { isSettled } from '../../../core/restic/backup.ts';
import { lockOf } from '../../../core/restic/claim-lock.ts';
import { HOSTNAME_LABEL } from '../../../core/well-known-keys.ts';
import { LOCK_LABEL } from '../../../crds/api.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { GameStatefulSet } from '../../../crds/game-stateful-set.ts';
import type { PersistentVolume, PersistentVolumeClaim, Pod } from '../../../crds/kubernetes.ts';
import * as types from '../../../kubernetes/resource-types.ts';
import { offsite } from '../../support/fixtures/backup-schedules.ts';
import { FakeApiServer } from '../../support/fixtures/fake-api-server.ts';
import type { Random } from '../random.ts';

const { computeNodeBackups: backups, persistentVolumeClaims: claims, persistentVolumes: volumes, pods } = types;

export const WORLD = { namespace: 'default', name: 'data-world-0' };
export const OWN_METADATA = {
  labels: { chart: 'game' },
  annotations: { 'meta.helm.sh/release-name': 'game' },
  ownerReferences: [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'owner', uid: 'owner' }],
};
const POD = { namespace: 'default', name: 'world-0' };
const SPEC = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
const POD_SPEC = {
  containers: [{ name: 'game', image: 'game', volumeMounts: [{ name: 'data', mountPath: '/data' }] }],
  volumes: [{ name: 'data', persistentVolumeClaim: { claimName: WORLD.name } }],
};

export const nodeOf = (volume: PersistentVolume | undefined): string | undefined =>
  volume?.spec?.nodeAffinity?.required?.nodeSelectorTerms[0]?.matchExpressions?.[0]?.values?.[0];

export class Cluster {
  readonly api = new FakeApiServer();
  readonly random: Random;
  readonly violations = new Set<string>();
  /** The save that each volume has, and each backup by its name. */
  readonly saves = new Map<string, number | 'unverified'>();
  readonly oldVolume: string;
  readonly oldUid: string | undefined;
  latest = 1;
  hasFaults = true;
  /** A Deployment does not. */
  readonly #createsClaims: boolean;

  constructor(random: Random) {
    const { api } = this;
    this.random = random;
    this.#createsClaims = random.chance(0.6);
    api.nowMs = () => api.version * 1000;
    for (const name of ['old', 'new'])
      api.create(types.nodes, { metadata: { name, labels: { [HOSTNAME_LABEL]: name } } });
    api.create(types.computeBackupRepositories, offsite());
    const spec = { selector: { matchLabels: { app: 'world' } }, template: { spec: POD_SPEC } };
    api.create(types.gameStatefulSets, { metadata: { ...WORLD, name: 'world' }, spec } as unknown as GameStatefulSet);
    const claim = api.create(claims, { metadata: { ...WORLD, ...OWN_METADATA }, spec: SPEC });
    this.oldUid = claim.metadata.uid;
    this.oldVolume = this.#provision(claim, 'old');
    this.saves.set(this.oldVolume, this.latest);
    this.#runServer();
  }

  get worldVolume(): PersistentVolume | undefined {
    return this.api.find(volumes, { name: this.api.find(claims, WORLD)?.spec?.volumeName ?? '' });
  }

  get locks(): ComputeNodeBackup[] {
    return this.api.list(backups).filter((each) => lockOf(each) && each.spec.claim === WORLD.name);
  }

  hasNode = (name = ''): boolean => this.api.find(types.nodes, { name }) !== undefined;

  unlock({ metadata }: ComputeNodeBackup): void {
    this.api.update(backups, metadata, { metadata: { labels: { [LOCK_LABEL]: null } } });
  }

  tick(): void {
    const { api, random } = this;
    for (const claim of api.list(claims)) if (random.chance(0.5)) this.#syncClaim(claim);
    for (const volume of api.list(volumes)) if (random.chance(0.3)) this.#syncVolume(volume);
    for (const backup of api.list(backups)) if (!isSettled(backup) && random.chance(0.4)) this.#syncBackup(backup);
    if (random.chance(0.7)) this.#runServer();
    if (!api.find(volumes, { name: this.oldVolume })) this.violations.add('the old volume was deleted');
  }

  #fails = (): boolean => this.hasFaults && this.random.chance(0.1);

  #provision(claim: PersistentVolumeClaim, node: string): string {
    const name = `volume-${this.api.version}`;
    const matchExpressions = [{ key: HOSTNAME_LABEL, operator: 'In' as const, values: [node] }];
    const nodeAffinity = { required: { nodeSelectorTerms: [{ matchExpressions }] } };
    this.api.create(volumes, { metadata: { name }, spec: { nodeAffinity, persistentVolumeReclaimPolicy: 'Delete' } });
    this.#bind(claim, name);
    return name;
  }

  #bind({ metadata: { namespace, name, uid } }: PersistentVolumeClaim, volumeName: string): void {
    const status = { phase: 'Bound' };
    const metadata = {
      annotations: { 'pv.kubernetes.io/bound-by-controller': 'yes' },
      finalizers: ['kubernetes.io/pvc-protection'],
    };
    this.api.update(volumes, { name: volumeName }, { spec: { claimRef: { namespace, name, uid } }, status });
    this.api.update(claims, { namespace, name }, { metadata, spec: { volumeName }, status });
  }

  /** The class binds at once, so a claim gets an empty volume unless the binder has seen one that is reserved for it. */
  #syncClaim(claim: PersistentVolumeClaim): void {
    const { api } = this;
    const { name, finalizers = [] } = claim.metadata;
    if (isTerminating(claim)) {
      if (name === WORLD.name && api.list(pods).some(isScheduled)) return;
      const metadata = { finalizers: finalizers.filter((each) => !each.startsWith('kubernetes.io/')) };
      return void api.patch(claims, claim.metadata, { kind: 'merge', body: { metadata } });
    }
    if (claim.spec?.volumeName) return;
    const reserved = api
      .list(volumes)
      .find(({ spec, status }) => status?.phase === 'Available' && spec?.claimRef?.name === name && !spec.claimRef.uid);
    if (reserved) this.#bind(claim, reserved.metadata.name);
    else this.#provision(claim, this.#fails() ? 'old' : 'new');
  }

  #syncVolume(volume: PersistentVolume): void {
    const { api } = this;
    const { claimRef: { name = '', uid } = {}, persistentVolumeReclaimPolicy: policy } = volume.spec ?? {};
    if (uid !== undefined && api.find(claims, { ...WORLD, name })?.metadata.uid === uid) return;
    if (uid !== undefined && policy === 'Delete') api.remove(volumes, volume);
    else api.update(volumes, volume.metadata, { status: { phase: uid ? 'Released' : 'Available' } });
  }

  #syncBackup(backup: ComputeNodeBackup): void {
    const { api, saves } = this;
    const { metadata, spec, status } = backup;
    const now = new Date(api.nowMs()).toISOString();
    const claim = api.find(claims, { ...WORLD, name: spec.claim ?? '' });
    const volume = claim?.spec?.volumeName ?? '';
    const update = (status: object): void => void api.update(backups, metadata, { status });
    if (claim && !volume) return;
    const isReachable = claim && !isTerminating(claim) && this.hasNode(nodeOf(api.find(volumes, { name: volume })));
    if (!lockOf(backup) || !isReachable || this.#fails()) {
      const failure = { phase: 'Failed', reason: lockOf(backup) ? 'PodLost' : 'Unlocked', message: 'It has failed' };
      update(spec.restore ? { phase: 'Skipped', restore: failure } : failure);
      if (!spec.restore) this.unlock(api.get(backups, metadata));
      return;
    }
    const pod = api.find(pods, POD);
    if (spec.restore === undefined) {
      if (pod) return void api.remove(pods, pod);
      saves.set(metadata.name, saves.get(volume)!);
      update({ phase: 'Completed', startedAt: now, completedAt: now });
      return;
    }
    const isDone = status?.restore !== undefined;
    saves.set(volume, isDone ? saves.get(spec.restore.backup)! : 'unverified');
    update({
      phase: 'Skipped',
      restore: isDone ? { phase: 'Completed', completedAt: now } : { phase: 'Restoring', startedAt: now },
    });
  }

  /** It ignores the cordon, as after an uncordon. */
  #runServer(): void {
    const { api, saves } = this;
    const [claim, pod, volume] = [api.find(claims, WORLD), api.find(pods, POD), this.worldVolume];
    if (claim === undefined && this.#createsClaims) api.create(claims, { metadata: WORLD, spec: SPEC });
    if (pod === undefined && this.locks.length === 0)
      api.create(pods, { metadata: { ...POD, labels: { app: 'world' } }, spec: POD_SPEC } as Pod);
    if (pod && isScheduled(pod) && (!this.hasNode(pod.spec.nodeName) || this.random.chance(0.2)))
      return void api.remove(pods, pod);
    if (!api.find(pods, POD) || !claim || !volume || !this.hasNode(nodeOf(volume))) return;
    if (isTerminating(claim) && !pod?.spec.nodeName) return;
    const { name } = volume.metadata;
    if (saves.get(name) !== this.latest)
      this.violations.add(
        `a server runs on ${saves.get(name) === undefined ? 'an empty' : saves.get(name) === 'unverified' ? 'an unverified' : 'a stale'} volume`,
      );
    api.update(pods, POD, { spec: { nodeName: nodeOf(volume) } });
    saves.set(name, ++this.latest);
  }
}
