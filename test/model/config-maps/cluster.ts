/** An API server whose requests can hang or be lost, and a kubelet that updates files apart from its restarts. */
import { listConfigMapNames } from '../../../core/config-maps/references.ts';
import { digestOf } from '../../../core/pods/images.ts';
import { splitImage } from '../../../core/pods/pinned-images.ts';
import { getReadinessGateState, isReady } from '../../../core/pods/predicates.ts';
import type { ConfigMap, Container, ContainerStatus, KubernetesObject, Pod } from '../../../crds/kubernetes.ts';
import { ApiError } from '../../../kubernetes/errors.ts';
import { iso, NOW } from '../../support/fixtures/pods.ts';
import { merge } from '../../support/strategic-merge.ts';
import { conditionAt, withCondition } from '../api-server.ts';
import type { Random } from '../random.ts';

export const TICK_MS = 500;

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
  processes: Map<string, Process>;
}

function fail(reason: 'conflict' | 'notFound' | 'alreadyExists'): never {
  throw new ApiError(reason, { reason, status: reason === 'notFound' ? 404 : 409, sent: true });
}

export class ConfigCluster {
  nowMs = NOW;
  hasFaults = false;
  /** Called when a request hangs. Its worker then counts as dead, although it may go on later. */
  onHang = (): void => {};
  readonly objects = new Map<string, KubernetesObject>();
  readonly sandboxes = new Map<string, Sandbox>();
  /** Hangs between a copy's write and the patch of its pod. */
  interruptions = 0;
  readonly #random: Random;
  readonly #hanging: (() => void)[] = [];
  #version = 0;
  #lastWritten?: string;

  readonly client = {
    get: (_: unknown, { name }: { name: string }) => this.#send(() => this.objects.get(name) ?? fail('notFound')),
    create: (_: unknown, object: KubernetesObject) =>
      this.#send(() => (this.objects.has(object.metadata.name) ? fail('alreadyExists') : this.create(object))),
    patch: (
      _: unknown,
      { name }: { name: string },
      { body, kind }: { body: KubernetesObject; kind: string },
      options?: { dryRun?: boolean },
    ) =>
      options?.dryRun
        ? Promise.resolve(merge(this.#expect(name), body))
        : this.#send(() => {
            const before = this.#expect(name, body.metadata.resourceVersion);
            if (kind === 'apply' && getReadinessGateState(before as Pod) !== 'absent') fail('conflict');
            const generation = before.metadata.generation! + ('spec' in body ? 1 : 0);
            if (!('status' in body)) this.sandboxes.get(name)?.refreshAtMs.push(this.nowMs + this.#random.below(1_500));
            this.#lastWritten = before.kind;
            return this.#put(merge(merge(before, body), { metadata: { generation } }) as KubernetesObject);
          }),
    delete: (_: unknown, { name }: { name: string }, options?: { resourceVersion?: string }) =>
      this.#send(() => void this.objects.delete(this.#expect(name, options?.resourceVersion).metadata.name)),
  };

  constructor(random: Random) {
    this.#random = random;
  }

  get pods(): Pod[] {
    return [...this.objects.values()].filter((object): object is Pod => object.kind === 'Pod');
  }

  create(object: KubernetesObject): KubernetesObject {
    const metadata = {
      ...object.metadata,
      uid: `uid-${this.#version}`,
      generation: 1,
      creationTimestamp: iso(this.nowMs),
    };
    return this.#put({ ...object, metadata });
  }

  readCopies = (pod: Pod) =>
    listConfigMapNames(pod.spec).map((name) => (this.objects.get(name) as ConfigMap)?.data?.value);

  tick(): void {
    this.nowMs += TICK_MS;
    if (this.#random.chance(0.05)) this.#hanging.splice(this.#random.below(this.#hanging.length), 1)[0]?.();
    for (const pod of this.pods) this.#sync(pod);
  }

  async #send<T>(request: () => T): Promise<T> {
    const followsCopy = this.#lastWritten === 'ConfigMap';
    this.#lastWritten = undefined;
    if (this.hasFaults && this.#random.chance(0.12)) {
      if (followsCopy) this.interruptions += 1;
      this.onHang();
      await new Promise<void>((resume) => this.#random.chance(0.7) && this.#hanging.push(resume));
    }
    return request();
  }

  #expect(name: string, version?: string): KubernetesObject {
    const found = this.objects.get(name) ?? fail('notFound');
    return version === undefined || version === found.metadata.resourceVersion ? found : fail('conflict');
  }

  #put(object: KubernetesObject): KubernetesObject {
    const stored = { ...object, metadata: { ...object.metadata, resourceVersion: String(++this.#version) } };
    this.objects.set(stored.metadata.name, stored);
    return stored;
  }

  #sync(pod: Pod): void {
    const sandbox: Sandbox = this.sandboxes.get(pod.metadata.name) ?? {
      files: this.readCopies(pod),
      refreshAtMs: [],
      processes: new Map(),
    };
    this.sandboxes.set(pod.metadata.name, sandbox);
    if (sandbox.refreshAtMs.some((at) => at <= this.nowMs) || this.#random.chance(0.02))
      sandbox.files = this.readCopies(pod);
    sandbox.refreshAtMs = sandbox.refreshAtMs.filter((at) => at > this.nowMs);
    if (this.hasFaults && this.#random.chance(0.7)) return;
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
    const ready = containerStatuses.every((each) => each.ready) && getReadinessGateState(next) !== 'closed';
    if (ready !== isReady(pod) || !pod.spec.nodeName)
      next = withCondition(next, conditionAt('Ready', ready ? 'True' : 'False', this.nowMs));
    if (JSON.stringify(next.status) !== JSON.stringify(pod.status)) this.#put(next);
  }

  /** A tag has moved each time it is pulled. A game that has read the setting `bad` never gets ready. */
  #run({ files, processes }: Sandbox, { name, image = '' }: Container, status?: ContainerStatus): ContainerStatus {
    const before = processes.get(name);
    const isSame = before?.image === image;
    if (status && isSame && !(this.hasFaults && this.#random.chance(0.03))) return status;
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
