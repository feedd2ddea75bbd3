/** Follows the members of a Release through the audit log, by their specs and their pods. It reads no member's status. */
import type { Deployment } from '../../../crds/deployment.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import type { CommittedWrite } from './audit-log.ts';
import { isHoldfast } from './checker.ts';
import { gateClosedFor, isActive } from './pod-predicates.ts';
import { countsAsAvailable, type PodChange, PodReplay, type TrackedPod } from './pod-replay.ts';

export type MemberWorkload = GameWorkload | Deployment;

const imageOf = ({ spec }: Pod): string => spec.containers[0]?.image ?? '';
const templateImageOf = ({ spec }: MemberWorkload): string => spec.template.spec.containers[0]?.image ?? '';

/** A revision is known by its first container's image, and a pod belongs to the member that its label `app` names. */
export class MemberReplay {
  object: MemberWorkload;
  /** An update has touched a pod, and not all pods are available with one image yet. */
  isUpdating = false;
  /** When `isUpdating` last ended. */
  updatedAtMs = 0;
  /** The template has gone back to an image that the member ran before its latest one. */
  isGoingBack = false;
  /** The last new template came with a new version. */
  hasNewVersion = true;
  /** An `admit` was sent for the current template. */
  isAdmitted = false;
  #isAborted = false;
  /** The image that all pods had at that time. */
  #settledImage: string;
  readonly #startedImages = new Set<string>();
  readonly #replay = new PodReplay();
  readonly #podUids = new Set<string>();

  constructor(object: MemberWorkload) {
    this.object = object;
    this.#settledImage = templateImageOf(object);
    this.#startedImages.add(this.#settledImage);
  }

  get name(): string {
    return this.object.metadata.name;
  }

  get version(): string | undefined {
    return this.object.metadata.annotations?.['holdfast.dev/version'];
  }

  get image(): string {
    return templateImageOf(this.object);
  }

  get isUpdated(): boolean {
    return this.#replicas === 0 || (!this.isUpdating && this.#isSettledAtTemplate);
  }

  get #isSettledAtTemplate(): boolean {
    return this.#settledImage === this.image && this.#pods.every(({ object }) => imageOf(object) === this.image);
  }

  get cannotPull(): boolean {
    return this.#pods.some(({ object }) =>
      object.status?.containerStatuses?.some(({ state }) => state?.waiting?.reason?.includes('ImagePull')),
    );
  }

  get #replicas(): number {
    return this.object.spec.replicas ?? 1;
  }

  get #pods(): TrackedPod[] {
    return [...this.#podUids].flatMap((uid) => this.#replay.get(uid) ?? []).filter(({ object }) => isActive(object));
  }

  /** A new template ends the update to the previous one. */
  applySpec(object: MemberWorkload): void {
    const { image, version } = this;
    this.object = object;
    if (image === this.image) return;
    this.isUpdating = false;
    this.isAdmitted = false;
    this.isGoingBack = [...this.#startedImages].slice(0, -1).includes(this.image);
    this.hasNewVersion = version !== this.version;
  }

  applyCommand(verb: string): void {
    if (verb === 'admit') this.isAdmitted = true;
    if (verb === 'admit' || verb === 'abort') this.#isAborted = verb === 'abort';
  }

  /** Returns the image whose update the write begins, if it begins one. */
  applyPodWrite(write: CommittedWrite): string | undefined {
    const [change] = this.#replay.changesOf(write);
    if (change === undefined) return undefined;
    this.#replay.apply(change, { isOurs: isHoldfast(write.event), atMs: write.respondedMs, minReadySeconds: 0 });
    this.#podUids.add(change.uid);
    const started = this.#findStartedImage(change, write);
    if (started === undefined) this.#settle(write.respondedMs);
    else {
      this.#startedImages.add(started);
      this.isUpdating = true;
    }
    return started;
  }

  /** An update begins when a pod gets the image, or is taken out of service for it. */
  #findStartedImage({ before, after }: PodChange, { event }: CommittedWrite): string | undefined {
    const image = imageOf(after);
    if (!this.#startedImages.has(image)) return image;
    const isUndoing = this.#isAborted && (this.isGoingBack || this.#settledImage === this.image);
    if (this.isUpdating || isUndoing) return undefined;
    if (this.#isSettledAtTemplate && imageOf(before?.object ?? after) === this.image) return undefined;
    // While a return waits, missing pods get the stable image.
    if (this.isGoingBack && before === undefined && this.#pods.length <= this.#replicas) return undefined;
    const getsImage = image === this.image && (before === undefined || imageOf(before.object) !== image);
    if (before === undefined || getsImage) return getsImage ? image : undefined;
    const isDrained = gateClosedFor(after) !== undefined && gateClosedFor(before.object) === undefined;
    const isByController = isHoldfast(event) || event.userAgent?.endsWith(':replicaset-controller') === true;
    const isDeleted = isByController && isActive(before.object) && !isActive(after);
    return isDrained || (isDeleted && this.#pods.length < this.#replicas) ? this.image : undefined;
  }

  #settle(atMs: number): void {
    const pods = this.#pods;
    const [image, ...others] = new Set(pods.map(({ object }) => imageOf(object)));
    if (image === undefined || others.length > 0 || pods.length < this.#replicas) return;
    if (!pods.every((pod) => countsAsAvailable(pod, 0, atMs))) return;
    if (this.isUpdating) this.updatedAtMs = atMs;
    this.isUpdating = false;
    this.#settledImage = image;
  }
}
