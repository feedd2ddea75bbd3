/** Applies the invariants about worlds to a guard, and checks that it halts no update without need. */
import type { Pod } from '../../../../crds/kubernetes.ts';
import { VolumePromises } from '../volume-promises.ts';
import { isAnnotated } from '../webhooks.ts';
import type { Cluster } from './cluster.ts';
import { type Ledger, LIMITS } from './ledger.ts';
import { hasOneWorld, versionOf } from './native.ts';
import type { Removal } from './promises.ts';

export class WorldPromises {
  readonly #cluster: Cluster;
  readonly #ledger: Ledger;
  readonly #promises: VolumePromises;
  /** The UIDs of the pods whose removal Holdfast has reviewed, and that nobody has forced. */
  readonly #reviewed = new Set<string | undefined>();

  constructor(cluster: Cluster, ledger: Ledger) {
    const { world, draw } = cluster;
    this.#cluster = cluster;
    this.#ledger = ledger;
    this.#promises = new VolumePromises(world);
    this.#promises.isExclusive = hasOneWorld(draw) || draw.volume === 'templates';
    this.#promises.onOlderRevision = (message) => cluster.guard && ledger.report(message);
    this.#promises.onTooLittleTime = (message, { uid }) => this.#reviewed.has(uid) && ledger.report(message);
    world.volumes.revisionOf = (pod) => String(versionOf(pod));
    world.api.server.listeners.push((plural, event, pod) => {
      if (plural === 'pods' && event !== 'DELETED' && (pod as Pod).status?.containerStatuses === undefined)
        this.#promises.noteRevision(pod as Pod, String(versionOf(pod as Pod)));
    });
    this.noteVersion(cluster.native.version);
  }

  /** Whether an update may wait, because of a save. `checkStep` makes sure that it has one. */
  get isHolding(): boolean {
    const { lostSave, stopping } = this.#cluster.guard?.status ?? {};
    return (lostSave ?? stopping) !== undefined;
  }

  noteVersion(version: number): void {
    this.#promises.noteRequest(String(version));
  }

  /** Another guard knows nothing of this one's saves. */
  noteOtherGuard(): void {
    this.#promises.noteAnswer();
  }

  /** Call before the pod is deleted. */
  checkRemoval({ pod, by, isReviewed }: Removal): void {
    const cluster = this.#cluster;
    if (!isReviewed || isAnnotated(pod)) return;
    this.#reviewed.add(pod.metadata.uid);
    if (by !== 'owner' || !cluster.native.isUpdate(pod)) return;
    const cutShort = this.#promises.noteUpdate(pod);
    if (cutShort && !cluster.promises.isRequested(pod))
      this.#ledger.report(
        `a save was cut short without a halt: ${pod.metadata.name} is updated after ${cutShort}`,
        pod,
      );
  }

  checkStep(): void {
    const { guard, world } = this.#cluster;
    const { lostSave, stopping = [] } = guard?.status ?? {};
    const isCutShort = [...this.#promises.cutShort].some((name) => lostSave?.message.includes(` ${name} `));
    if (lostSave && !isCutShort && this.#ledger.lastFaultMs < 0)
      this.#ledger.report(`a halt for a server that has saved: ${lostSave.message}`);
    const isGone = stopping.some(({ uid }) => !world.api.allPods.some(({ metadata }) => metadata.uid === uid));
    if (this.#ledger.lasts('stopping', isGone, LIMITS.leader))
      this.#ledger.report('updates wait for a pod that is gone');
  }
}
