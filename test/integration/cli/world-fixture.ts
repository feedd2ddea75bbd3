/** Workloads with worlds and backups, on an API server without any controller. The tests write the statuses. */
import { REVISION_LABEL } from '../../../core/well-known-keys.ts';
import { HOLDFAST_API_VERSION } from '../../../crds/api.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { RecordedWorld } from '../../../crds/compute/world-backup.ts';
import { backupAuthorPolicyObjects } from '../../../deploy/manifests/backups.ts';
import { userRoleObjects } from '../../../deploy/manifests/user-roles.ts';
import type { Devstack } from '../../../tools/devstack/stack.ts';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { offsite } from '../../support/fixtures/backup-schedules.ts';
import { stopBackup } from '../../support/fixtures/world-backups.ts';
import { NAMESPACE, startTestCluster } from '../../support/test-cluster.ts';
import { listOf } from '../release/fixture.ts';

export const AUTHOR = {
  namespace: NAMESPACE,
  roles: [
    'system:aggregate-to-view',
    'system:aggregate-to-edit',
    'holdfast-view',
    'holdfast-edit',
    'holdfast-backup-author',
  ],
};

const CLAIM_SPEC = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
const volumesOf = (claimName: string) => [{ name: 'data', persistentVolumeClaim: { claimName } }];

export const templateOf = (app: string, version: number, claim?: string) => ({
  metadata: { labels: { app } },
  spec: {
    containers: [{ name: 'game', image: `game:${version}`, volumeMounts: [{ name: 'data', mountPath: '/data' }] }],
    volumes: claim ? volumesOf(claim) : undefined,
  },
});

export class WorldCluster {
  readonly stack: Devstack;
  readonly admin: Commands;

  private constructor(stack: Devstack) {
    this.stack = stack;
    this.admin = commandsFor(stack.env, NAMESPACE);
  }

  static async start(): Promise<WorldCluster> {
    const cluster = new WorldCluster(await startTestCluster(['kube-apiserver']));
    const account = { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: 'default' } };
    await cluster.admin.apply(listOf([account, offsite(), ...userRoleObjects(), ...backupAuthorPolicyObjects()]));
    return cluster;
  }

  setStatus(object: string, status: object): Promise<string> {
    return this.admin.kubectl(
      'patch',
      object,
      '--subresource=status',
      '--type=merge',
      '-p',
      JSON.stringify({ status }),
    );
  }

  /** Resolves to an owner reference. */
  async #create(object: { apiVersion: string; kind: string; metadata: object; [field: string]: unknown }) {
    const { apiVersion, kind, metadata } = JSON.parse(
      await this.admin.exec('kubectl', ['create', '-ojson', '-f-'], object),
    );
    return { apiVersion, kind, name: metadata.name, uid: metadata.uid, controller: true };
  }

  async createClaim(name: string): Promise<string> {
    return (
      await this.#create({ apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name }, spec: CLAIM_SPEC })
    ).uid;
  }

  async createBackup(name: string, minutesAgo: number, server: [string, string], world: Partial<RecordedWorld>) {
    const backup = stopBackup(name, Date.now() - minutesAgo * 60_000, server, world);
    await this.admin.apply(backup);
    const object = `computenodebackup/${name}`;
    const status = JSON.stringify({ status: { ...backup.status, reason: null, message: null } });
    await this.setStatus(object, JSON.parse(status.replace('"default"', `"${NAMESPACE}"`)).status);
  }

  async listRestores(claim: string): Promise<ComputeNodeBackup[]> {
    const { items }: { items: ComputeNodeBackup[] } = await this.admin.get('computenodebackups');
    return items.filter(({ spec }) => spec.restore && spec.claim?.startsWith(claim));
  }

  /** Its canary `NAME-v2` runs on the ordinals 1 and 2. Those of `backedUp` have a backup `NAME-ORDINAL-v1`. */
  async createCanary(name: string, backedUp: number[]): Promise<void> {
    const owner = await this.#create({
      ...{ apiVersion: 'tkex.tencent.com/v1alpha1', kind: 'GameStatefulSet', metadata: { name } },
      spec: {
        ...{ replicas: 3, serviceName: name, selector: { matchLabels: { app: name } }, template: templateOf(name, 2) },
        ...{ backupOnStop: 'offsite', volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: CLAIM_SPEC }] },
      },
    });
    for (const revision of [1, 2])
      await this.#create({
        ...{ apiVersion: 'apps/v1', kind: 'ControllerRevision', revision },
        metadata: { name: `${name}-v${revision}`, ownerReferences: [owner] },
        data: { spec: { template: { ...templateOf(name, revision), $patch: 'replace' } } },
      });
    for (const [ordinal, version] of [1, 2, 2].entries()) {
      const claim = `data-${name}-${ordinal}`;
      const uuid = await this.createClaim(claim);
      const labels = { app: name, [REVISION_LABEL]: `${name}-v${version}` };
      const metadata = { name: `${name}-${ordinal}`, labels, ownerReferences: [owner] };
      await this.#create({ apiVersion: 'v1', kind: 'Pod', metadata, spec: templateOf(name, version, claim).spec });
      if (backedUp.includes(ordinal))
        await this.createBackup(`${name}-${ordinal}-v1`, 30, [`GameStatefulSet/${name}`, `${name}-v1`], {
          name: claim,
          uuid,
        });
    }
    const newerWorlds = [{ revision: `${name}-v2`, ordinals: '1-2' }];
    await this.setStatus(`gamestatefulset/${name}`, {
      currentRevision: `${name}-v1`,
      updateRevision: `${name}-v2`,
      newerWorlds,
    });
  }

  /** A guarded Deployment of Helm. It has `version` now, and backups `NAME-STOP` of the revisions in `stops`. */
  async createChart(name: string, version: number, stops: number[]): Promise<void> {
    const selector = { matchLabels: { app: name } };
    const annotations = { 'meta.helm.sh/release-name': `my-${name}` };
    const spec = (each: number) => ({ selector, template: templateOf(name, each, name) });
    const owner = await this.#create({
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name, annotations },
      spec: spec(version),
    });
    for (const each of [1, 2]) {
      const metadata = { name: `${name}-v${each}`, ownerReferences: [owner] };
      const set = await this.#create({ apiVersion: 'apps/v1', kind: 'ReplicaSet', metadata, spec: spec(each) });
      const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name, ownerReferences: [set] } };
      if (each === version) await this.#create({ ...pod, spec: spec(each).template.spec });
    }
    await this.#create({
      ...{ apiVersion: HOLDFAST_API_VERSION, kind: 'PlayerGuard', metadata: { name } },
      spec: { selector, players: { protocol: 'A2S', port: 27015 }, backupOnStop: 'offsite' },
    });
    const uuid = await this.createClaim(name);
    for (const [index, each] of stops.entries())
      await this.createBackup(`${name}-${index}`, 30 - index, [`Deployment/${name}`, `${name}-v${each}`], {
        name,
        uuid,
      });
  }
}
