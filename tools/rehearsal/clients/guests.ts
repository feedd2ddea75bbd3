/** The owner of two VMs: `db`, which writes all the time and is backed up, and `archive`, which is stopped. */
import { randomUUID } from 'node:crypto';
import { ABANDON_ANNOTATION, NAME_LABEL, ROOT_DISK_ANNOTATION } from '../../../core/compute-node/names.ts';
import { findCondition } from '../../../core/util/conditions.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { readFirstVmSettings } from '../../../test/support/first-vm.ts';
import type { Devstack } from '../../devstack/stack.ts';
import { checkWritesScript, signalWritesScript, startWritesScript } from '../../devstack/vm/busy-guest.ts';
import type { GuestEndpoint } from '../../devstack/vm/guest.ts';
import { clusterEndpoint, GuestVm, guestManifest } from '../../devstack/vm/guest-vm.ts';
import { GuestWriter } from '../../devstack/vm/guest-writer.ts';
import { BUSY_GUEST_IMAGE } from '../../devstack/vm/images.ts';
import type { Help } from '../allowances.ts';
import type { Cluster } from '../cluster.ts';
import type { Ledger } from '../harm.ts';
import { HARD_WRITES, WRITE_INTERVAL_MS } from '../load.ts';
import { BACKED_UP, BACKUP_MINUTES } from '../manifests.ts';
import type { Client, Problems } from './client.ts';
import { findServingAddress } from './serving-pod.ts';
import { Uptime } from './uptime.ts';

const BOOT_ID_TIMEOUT_SECONDS = 30;
/** During drains, the guest gets a sixth of a core, and each new connection would turn a slow write into an outage. */
const WRITER_PATIENCE_MS = 12_000;
const RECOVER_ATTEMPTS = 3;
const MARKER = '/data/marker';

/**
 * On a busy machine the vCPU runs a tenth of the time, and at equal priority fio would take so much of that time that the
 * writer seems to be down. Whatever holds up the VM or its disk still holds up the writer.
 */
const atLowestPriority = (script: string): string => `renice 19 -p $$ && ${script}`;

/** A file on the VM's disk tells whether the disk is still the one that it began with. */
class MarkedVm extends GuestVm {
  readonly #marker = randomUUID();
  readonly #stack: Devstack;

  constructor(stack: Devstack, name: string) {
    super(stack, name);
    this.#stack = stack;
  }

  /** A migration can end while Holdfast is down, and `status.address` is then still the source's. */
  override async endpoint(): Promise<GuestEndpoint> {
    const selector = encodeURIComponent(`${NAME_LABEL}=${this.name}`);
    const { status, body } = await this.#stack.api('GET', `/api/v1/namespaces/default/pods?labelSelector=${selector}`);
    const address = status === 200 ? findServingAddress((body as { items: Pod[] }).items) : undefined;
    return address === undefined ? super.endpoint() : clusterEndpoint(this.#stack, address);
  }

  async mark(): Promise<void> {
    await this.waitForBoot();
    await this.run(`echo ${this.#marker} >${MARKER} && sync`);
  }

  async hasItsDisk(): Promise<boolean> {
    await this.waitForBoot();
    return (await this.run(`cat ${MARKER} || true`)) === this.#marker;
  }
}

export class Guests implements Client {
  readonly db: MarkedVm;
  readonly archive: MarkedVm;
  readonly #cluster: Cluster;
  readonly #ledger: Ledger;
  readonly #counted = new Set<string>();
  /** When the number of acknowledged writes was first seen at each value. */
  readonly #progress: { at: number; acknowledged: number }[] = [];
  #writer: GuestWriter | undefined;
  #uptime: Uptime | undefined;
  #checkedArchivePod: string | undefined;
  /** Until the check after a recovery: the lost node, and how many writes had been backed up and acknowledged. */
  #recovery: { node: string; backedUp: number; acknowledged: number } | undefined;

  constructor(cluster: Cluster, ledger: Ledger) {
    this.#cluster = cluster;
    this.#ledger = ledger;
    this.db = new MarkedVm(cluster.stack, 'db');
    this.archive = new MarkedVm(cluster.stack, 'archive');
  }

  async start(): Promise<void> {
    await Promise.all([this.create(this.db), this.create(this.archive)]);
    await Promise.all([this.db.mark(), this.archive.mark()]);
    await this.stopArchive();
    this.#writer = await GuestWriter.start(() => this.db.endpoint(), {
      intervalMs: WRITE_INTERVAL_MS,
      patienceMs: WRITER_PATIENCE_MS,
    });
  }

  /** Counts the downtime and the reboots of `db` from now on. */
  async watchUptime(): Promise<void> {
    const guest = {
      name: this.db.name,
      countWrites: (): number => this.#writer?.acknowledged ?? 0,
      readBootId: (): Promise<string> => this.db.bootId(BOOT_ID_TIMEOUT_SECONDS),
    };
    this.#uptime = new Uptime(guest, await this.db.waitForBoot(), this.#ledger);
  }

  /** `archive` has the default `migration`, with which a stopped VM must leave a drained node too. */
  /** With a new disk, even if a VM of that name has left one. */
  async create({ name }: GuestVm): Promise<void> {
    const dbSpec = { ...readFirstVmSettings(), image: { containerDisk: BUSY_GUEST_IMAGE } };
    const [labels, spec] = name === this.db.name ? [BACKED_UP, dbSpec] : [{}, {}];
    const annotations = { [ROOT_DISK_ANNOTATION]: 'new' };
    await this.#cluster.developer.apply({ ...guestManifest(name, spec), metadata: { name, labels, annotations } });
  }

  /**
   * `db` runs fio until the action has moved it, and afterwards reads its file back. On one machine, fio would take the
   * CPU time that the evicted pods need to start.
   */
  async whileWritingHard(action: () => Promise<void>): Promise<void> {
    await this.db.run(atLowestPriority(startWritesScript(HARD_WRITES)));
    const { migration } = await this.db.status();
    const paused = this.db
      .waitForMigration((migration?.sequence ?? 0) + 1)
      .then(() => this.db.run(signalWritesScript('STOP')))
      // The event counts the harm of a migration that fails.
      .catch(() => {});
    await action();
    await paused;
    const result = await this.db
      .run(atLowestPriority(`${signalWritesScript('CONT')} && ${checkWritesScript(HARD_WRITES)}`))
      .catch(String);
    if (result !== 'intact') this.#ledger.record('writes', `the file of fio: ${result}`);
  }

  observe(): Problems {
    const acknowledged = this.#writer?.acknowledged ?? 0;
    this.#ledger.totals.writes = acknowledged;
    if (acknowledged !== this.#progress.at(-1)?.acknowledged) this.#progress.push({ at: Date.now(), acknowledged });
    return { [`ComputeNode/${this.db.name}`]: this.#uptime?.isDown ? 'the guest acknowledges no write' : undefined };
  }

  async stop(): Promise<void> {
    this.#uptime?.stop();
    await this.#writer?.stop();
  }

  /** When the newest backup that is ready was created. Without one, -Infinity. */
  async readLastBackupTime(): Promise<number> {
    const { items }: { items: ComputeNodeBackup[] } = await this.#cluster.developer.get('computenodebackups');
    const ready = items.filter(({ status }) => findCondition(status?.conditions, 'Ready')?.status === 'True');
    return Math.max(...ready.map(({ metadata }) => Date.parse(metadata.creationTimestamp ?? '')));
  }

  /** If their nodes are gone, recovers `db` from its backup and recreates `archive`. Returns what a person had to do. */
  async replaceLostDisks(): Promise<Help[]> {
    const actions: Help[] = [];
    for (const vm of [this.db, this.archive]) {
      const node = (await vm.status()).placement?.node;
      if (node === undefined || this.#cluster.stack.realCluster().poweredNodes().includes(node)) continue;
      this.#ledger.record('disks', `the disk of ${vm.name} was on ${node}`, { node });
      actions.push(await (vm === this.db ? this.#recoverDb(node) : this.#recreateArchive()));
    }
    return actions;
  }

  /** Reads both disks, and the boot ID of `db`. Starting `archive` takes a while, so that is done only if it has a new pod or `isThorough` is set. */
  async checkDisks(isThorough = false): Promise<void> {
    await this.#checkDisk(this.db);
    await this.#uptime?.checkBootId();
    await this.#checkWrites();
    const pod = await this.archive.pod().catch(() => undefined);
    if (!isThorough && pod?.metadata.uid === this.#checkedArchivePod) return;
    await this.startArchive();
    await this.#checkDisk(this.archive);
    await this.stopArchive();
  }

  async #recoverDb(node: string): Promise<Help> {
    const lastBackupAt = await this.readLastBackupTime();
    const { at: lastWriteAt = 0, acknowledged = 0 } = this.#progress.at(-1) ?? {};
    // A schedule that has stopped excuses nothing.
    const backupAt = Math.max(lastBackupAt, lastWriteAt - 2 * BACKUP_MINUTES * 60_000);
    const backedUp = this.#progress.findLast(({ at }) => at < backupAt)?.acknowledged ?? 0;
    this.#recovery = { node, backedUp, acknowledged };
    // If Temporal was on the node too, the Command expires undelivered, and a person sends it again.
    for (let attempt = 1; ; attempt++) {
      try {
        await this.#cluster.admin.holdfast('vm', 'recover', `--node=${node}`, this.db.name, '--force', '--timeout=300');
        break;
      } catch (error) {
        if (attempt === RECOVER_ATTEMPTS) throw error;
      }
    }
    return 'recover db';
  }

  async #recreateArchive(): Promise<Help> {
    await this.#cluster.developer.kubectl('annotate', 'computenode', this.archive.name, `${ABANDON_ANNOTATION}=true`);
    await this.archive.delete();
    // An abandoned VM leaves its pod behind, and a new VM of that name would report it.
    await this.#cluster.developer.kubectl(
      'delete',
      'pods',
      `--selector=${NAME_LABEL}=${this.archive.name}`,
      '--wait=false',
    );
    await this.create(this.archive);
    await this.archive.mark();
    await this.stopArchive();
    return 'recreate archive';
  }

  async startArchive(): Promise<void> {
    await this.#cluster.developer.holdfast('vm', 'start', this.archive.name);
    await this.archive.waitForBoot();
  }

  async stopArchive(): Promise<void> {
    await this.#cluster.developer.holdfast('vm', 'stop', this.archive.name, '--timeout=300');
    await this.archive.waitForPhase('Stopped');
    this.#checkedArchivePod = (await this.archive.pod()).metadata.uid;
  }

  async #checkDisk(vm: MarkedVm): Promise<void> {
    const hasItsDisk = await vm.hasItsDisk();
    this.#ledger.totals.disks++;
    if (hasItsDisk) return;
    this.#ledger.record('disks', `${vm.name} has booted from another disk`);
    await vm.mark();
  }

  /** A dead node excuses only the writes since its last backup. */
  async #checkWrites(): Promise<void> {
    const recovery = this.#recovery;
    this.#recovery = undefined;
    if (recovery !== undefined) {
      await this.#countLostWrites('from before the last backup', recovery.backedUp);
      await this.#countLostWrites('since the last backup', recovery.acknowledged, recovery.node);
    }
    await this.#countLostWrites('that the guest had acknowledged');
  }

  async #countLostWrites(which: string, among?: number, node?: string): Promise<void> {
    const { lost = [] } = (await this.#writer?.verify(undefined, among)) ?? {};
    const fresh = lost.filter((record) => !this.#counted.has(record));
    for (const record of fresh) this.#counted.add(record);
    if (fresh.length > 0)
      this.#ledger.record('writes', `writes ${which}, first ${fresh[0]}`, { node, count: fresh.length });
  }
}
