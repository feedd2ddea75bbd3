/** The pods, the kubelets that run their processes, and the samples that a Prometheus has scraped from them. */
import { PodHistory } from '../../../core/pods/history.ts';
import { conditionOf, hasReadinessGate, isActive, isReady, isTerminating } from '../../../core/pods/predicates.ts';
import { formatRfc3339 } from '../../../core/util/timestamps.ts';
import { READINESS_GATE } from '../../../core/well-known-keys.ts';
import type { ContainerStatus, Pod } from '../../../crds/kubernetes.ts';
import { conditionAt, EPOCH_MS, withCondition } from '../api-server.ts';
import type { Version } from './draw.ts';

interface Process {
  version: Version;
  startedAtMs: number;
  stopsAtMs?: number;
}

export class Nodes {
  nowMs = EPOCH_MS;
  readonly pods = new Map<string, Pod>();
  readonly history = new PodHistory();
  /** By image. */
  readonly versions = new Map<string, Version>();
  /** Pods that fail their probe whatever they run, like a zone that is closed for maintenance. */
  readonly closed = new Set<string>();
  /** Like Prometheus, they know only the pod's name. */
  samples: { pod: string; atMs: number; hasErrors: boolean }[] = [];
  onCrash = (_pod: Pod, _version: Version): void => {};
  /** Called when a pod is created, or gets another image. */
  onGiven = (_version: Version): void => {};
  readonly #processes = new Map<string, Process>();
  readonly #stopMs: number;
  #serial = 0;

  constructor(stopSeconds: number) {
    this.#stopMs = stopSeconds * 1000;
  }

  get active(): Pod[] {
    return [...this.pods.values()].filter(isActive);
  }

  versionOf(pod: Pod): Version {
    return this.versions.get(pod.spec.containers[0]!.image!)!;
  }

  put(pod: Pod): void {
    const before = this.pods.get(pod.metadata.name);
    const resourceVersion = String(++this.#serial);
    const created = { uid: `uid-${resourceVersion}`, generation: 1, creationTimestamp: formatRfc3339(this.nowMs) };
    const metadata = { ...created, ...pod.metadata, resourceVersion };
    this.pods.set(metadata.name, { ...pod, metadata, spec: { ...pod.spec, nodeName: 'node-1' } });
    this.history.record(this.pods.get(metadata.name)!, this.nowMs);
    if (before === undefined || this.versionOf(before) !== this.versionOf(pod)) this.onGiven(this.versionOf(pod));
  }

  delete({ metadata: { name } }: Pod): void {
    const pod = this.pods.get(name)!;
    const deletion = { deletionTimestamp: formatRfc3339(this.nowMs + 30_000), deletionGracePeriodSeconds: 30 };
    this.put({ ...pod, metadata: { ...pod.metadata, ...deletion } });
  }

  tick(): void {
    this.nowMs += 1000;
    this.samples = this.samples.filter(({ atMs }) => atMs > this.nowMs - 60_000);
    for (const pod of [...this.pods.values()]) this.#run(pod);
    for (const [pod, { version, startedAtMs }] of this.#processes) {
      const isLate = version.quality === 'late' && this.nowMs >= startedAtMs + version.afterSeconds * 1000;
      if (version.quality !== 'silent')
        this.samples.push({ pod, atMs: this.nowMs, hasErrors: version.quality === 'bad' || isLate });
    }
  }

  #run(pod: Pod): void {
    const { name } = pod.metadata;
    const process = this.#processes.get(name);
    if (process && (isTerminating(pod) || process.version !== this.versionOf(pod)))
      process.stopsAtMs ??= this.nowMs + this.#stopMs;
    const isStopped = process === undefined || this.nowMs >= (process.stopsAtMs ?? Number.POSITIVE_INFINITY);
    if (isStopped && isTerminating(pod)) {
      this.history.record(pod, this.nowMs);
      this.pods.delete(name);
      this.#processes.delete(name);
    } else if (isStopped) this.#start(pod, 143);
    else if (this.#crashes(process)) {
      this.#start(pod, 1);
      this.onCrash(this.pods.get(name)!, process.version);
    } else this.#report(pod, pod.status!.containerStatuses![0]!, process);
  }

  #crashes({ version, startedAtMs, stopsAtMs }: Process): boolean {
    return version.quality === 'crashing' && !stopsAtMs && this.nowMs >= startedAtMs + version.afterSeconds * 1000;
  }

  #start(pod: Pod, exitCode: number): void {
    const process = { version: this.versionOf(pod), startedAtMs: this.nowMs };
    this.#processes.set(pod.metadata.name, process);
    const { name, image = '' } = pod.spec.containers[0]!;
    const [last] = pod.status?.containerStatuses ?? [];
    const now = formatRfc3339(this.nowMs);
    const terminated = { exitCode, ...last?.state?.running, finishedAt: now, containerID: last?.containerID };
    const status = {
      ...{ name, image, imageID: `id-${image}`, containerID: `container-${++this.#serial}`, ready: false },
      ...{ restartCount: (last?.restartCount ?? -1) + 1, state: { running: { startedAt: now } } },
      ...(last && { lastState: { terminated } }),
    };
    this.#report(pod, status, process);
  }

  #report(pod: Pod, status: ContainerStatus, { version, startedAtMs }: Process): void {
    const ready = this.nowMs > startedAtMs && version.quality !== 'unready' && !this.closed.has(pod.metadata.name);
    const isPodReady = ready && (!hasReadinessGate(pod) || conditionOf(pod, READINESS_GATE)?.status === 'True');
    const isKnown = status === pod.status?.containerStatuses?.[0] && status.ready === ready;
    if (isKnown && isPodReady === isReady(pod)) return;
    const next: Pod = {
      ...pod,
      status: { ...pod.status, phase: 'Running', containerStatuses: [{ ...status, ready }] },
    };
    const isSame = isPodReady === isReady(pod) && conditionOf(pod, 'Ready') !== undefined;
    this.put(isSame ? next : withCondition(next, conditionAt('Ready', isPodReady ? 'True' : 'False', this.nowMs)));
  }
}
