/**
 * An API server whose requests can hang or be lost, and a kubelet that updates files apart from its restarts. A change of
 * a pod's metadata, spec or gate causes a sync, but none before the next list of containers.
 */
import { listConfigMapNames } from '../../../core/config-maps/references.ts';
import { digestOf } from '../../../core/pods/images.ts';
import { imagePatchOf } from '../../../core/pods/in-place/state.ts';
import { splitImage } from '../../../core/pods/pinned-images.ts';
import { conditionOf, getReadinessGateState, isReady } from '../../../core/pods/predicates.ts';
import type { Container, ContainerStatus, Pod } from '../../../crds/kubernetes.ts';
import { configMaps, pods } from '../../../kubernetes/resource-types.ts';
import { FakeApiServer } from '../../support/fixtures/fake-api-server.ts';
import { FakeClient, type Request } from '../../support/fixtures/fake-client.ts';
import { iso, NOW } from '../../support/fixtures/pods.ts';
import { merge } from '../../support/strategic-merge.ts';
import { conditionAt, withCondition } from '../api-server.ts';
import type { Random } from '../random.ts';

const TICK_MS = 250;
const LIST_MS = 1_000;
/** From the start of a sync. A real kubelet took up to 0.2 s. */
const MAX_REFRESH_MS = 500;

interface Process {
  image: string;
  digest: string;
  /** The files as it found them at its start. */
  read: (string | undefined)[];
}

interface Sandbox {
  /** By slot. */
  files: (string | undefined)[];
  refreshAtMs: number[];
  /** What the last sync has seen of the pod. */
  synced?: string;
  nextSyncMs: number;
  processes: Map<string, Process>;
}

export class ConfigCluster {
  nowMs = NOW;
  hasFaults = false;
  /** Called when a request hangs. Its worker then counts as dead, although it may go on later. Gets the resource of its last patch. */
  onHang = (_lastWritten?: string): void => {};
  readonly server = new FakeApiServer();
  readonly client = new FakeClient(this.server, (request, handle) => this.#send(request, handle));
  readonly sandboxes = new Map<string, Sandbox>();
  readonly #random: Random;
  readonly #hanging: (() => void)[] = [];
  #lastWritten?: string;

  constructor(random: Random) {
    this.#random = random;
    this.server.nowMs = () => this.nowMs;
  }

  get pods(): Pod[] {
    return this.server.list(pods);
  }

  readCopies = ({ metadata: { namespace }, spec }: Pod) =>
    listConfigMapNames(spec).map((name) => this.server.find(configMaps, { namespace, name })?.data?.value);

  tick(): void {
    this.nowMs += TICK_MS;
    if (this.#random.chance(0.04)) this.#hanging.splice(this.#random.below(this.#hanging.length), 1)[0]?.();
    if (this.hasFaults && this.#random.chance(0.2)) this.#relabel();
    for (const pod of this.pods) this.#sync(pod);
  }

  /** As the label of its players does, this costs the pod a sync, and fails the writes for its last version. */
  #relabel(): void {
    const pod = this.#random.pick(this.pods);
    if (pod !== undefined)
      this.server.put(pods, merge(pod, { metadata: { labels: { noise: String(this.#random.next()) } } }) as Pod);
  }

  async #send<T>({ verb, plural }: Request, handle: () => T): Promise<T> {
    if (verb === 'dryRunPatch') return handle();
    if (this.hasFaults && this.#random.chance(0.08)) {
      this.onHang(this.#lastWritten);
      await new Promise<void>((resume) => this.#random.chance(0.7) && this.#hanging.push(resume));
    }
    if (this.hasFaults && this.#random.chance(0.02)) this.#relabel();
    const result = handle();
    if (verb === 'patch') this.#lastWritten = plural;
    return result;
  }

  #sync(pod: Pod): void {
    const sandbox: Sandbox = this.sandboxes.get(pod.metadata.name) ?? {
      files: this.readCopies(pod),
      refreshAtMs: [],
      nextSyncMs: 0,
      processes: new Map(),
    };
    this.sandboxes.set(pod.metadata.name, sandbox);
    if (sandbox.refreshAtMs.some((at) => at <= this.nowMs) || this.#random.chance(0.01))
      sandbox.files = this.readCopies(pod);
    sandbox.refreshAtMs = sandbox.refreshAtMs.filter((at) => at > this.nowMs);
    const { labels, annotations } = pod.metadata;
    const seen = JSON.stringify([labels, annotations, pod.spec, getReadinessGateState(pod)]);
    const isDue = seen !== sandbox.synced || this.#random.chance(0.1);
    // Only an update that waits for the kubelet's answer can outlast a kubelet that takes longer.
    const isSlow =
      this.hasFaults && imagePatchOf(pod)?.delivery?.awaitsSync && isReady(pod) && this.#random.chance(0.8);
    if (!isDue || isSlow || this.nowMs < sandbox.nextSyncMs) return;
    sandbox.synced = seen;
    sandbox.nextSyncMs = this.nowMs - (this.nowMs % LIST_MS) + LIST_MS;
    sandbox.refreshAtMs.push(this.nowMs + this.#random.below(MAX_REFRESH_MS));
    this.#report(pod, sandbox);
  }

  /** A container that starts in a sync has the files from before it. */
  #report(pod: Pod, sandbox: Sandbox): void {
    const containerStatuses = pod.spec.containers.map((container, index) =>
      this.#run(sandbox, container, pod.status?.containerStatuses?.[index]),
    );
    const status = {
      ...pod.status,
      phase: 'Running' as const,
      observedGeneration: pod.metadata.generation,
      containerStatuses,
    };
    let next: Pod = { ...pod, spec: { ...pod.spec, nodeName: 'node-1' }, status };
    if (getReadinessGateState(pod) === 'absent')
      next = withCondition(next, conditionAt('InPlaceUpdateReady', 'True', this.nowMs));
    const gateReason = getReadinessGateState(next) === 'closed' ? 'ReadinessGatesNotReady' : undefined;
    const reason = containerStatuses.every((each) => each.ready) ? gateReason : 'ContainersNotReady';
    if (reason !== conditionOf(pod, 'Ready')?.reason || !pod.spec.nodeName)
      next = withCondition(next, { ...conditionAt('Ready', reason ? 'False' : 'True', this.nowMs), reason });
    if (JSON.stringify(next.status) !== JSON.stringify(pod.status)) this.server.put(pods, next);
  }

  /** A tag has moved each time it is pulled. A game that has read the setting `bad` never gets ready. */
  #run({ files, processes }: Sandbox, { name, image = '' }: Container, status?: ContainerStatus): ContainerStatus {
    const before = processes.get(name);
    const isSame = before?.image === image;
    if (status && !this.#random.chance(this.hasFaults ? (isSame ? 0.05 : 0.6) : Number(!isSame))) return status;
    const digest = isSame ? before.digest : (digestOf(image) ?? `sha256:${splitImage(image).tag}-${this.nowMs}`);
    processes.set(name, { image, digest, read: files });
    return {
      name,
      image,
      imageID: `${splitImage(image).name}@${digest}`,
      containerID: `${name}-${this.nowMs}`,
      restartCount: (status?.restartCount ?? -1) + 1,
      ready: name !== 'game' || files[0] !== 'bad',
      state: { running: { startedAt: iso(this.nowMs) } },
      lastState: { terminated: { exitCode: isSame ? 1 : 137, finishedAt: iso(this.nowMs) } },
    };
  }
}
