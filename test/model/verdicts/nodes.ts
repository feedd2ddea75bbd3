/** The pods, the kubelets that run their processes, and the samples that a Prometheus has scraped from them. */
import { buildClaimPatch } from '../../../core/claims/claim.ts';
import { PodHistory } from '../../../core/pods/history.ts';
import {
  conditionOf,
  hasReadinessGate,
  isActive,
  isReady,
  isTerminal,
  isTerminating,
} from '../../../core/pods/predicates.ts';
import { formatRfc3339 } from '../../../core/util/timestamps.ts';
import { READINESS_GATE } from '../../../core/well-known-keys.ts';
import type { ContainerStatus, Pod } from '../../../crds/kubernetes.ts';
import { conditionAt, EPOCH_MS, withCondition } from '../api-server.ts';
import { applyPatch } from '../writes.ts';
import type { Version } from './draw.ts';

interface Process {
  version: Version;
  startedAtMs: number;
  stopsAtMs?: number;
  match?: { endsAtMs: number; fails: boolean };
}

export class Nodes {
  nowMs = EPOCH_MS;
  readonly pods = new Map<string, Pod>();
  /** What the controller has seen since it started. */
  watched = { history: new PodHistory(), sinceMs: EPOCH_MS };
  /** By image. */
  readonly versions = new Map<string, Version>();
  /** Pods that fail their probe whatever they run, like a zone that is closed for maintenance. */
  readonly closed = new Set<string>();
  /** Like Prometheus, they know only the pod's name. */
  samples: { pod: string; atMs: number; hasErrors: boolean; version: Version }[] = [];
  /** The pods that have had another version, or another pod's name. */
  readonly mixed = new Set<string>();
  onCrash = (_pod: Pod, _version: Version): void => {};
  /** Called when a pod is created, or gets another image. */
  onGiven = (_version: Version): void => {};
  readonly #processes = new Map<string, Process>();
  readonly #stopMs: number;
  readonly #names = new Set<string>();
  #serial = 0;
  #matches = 0;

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
    this.watched.history.record(this.pods.get(metadata.name)!, this.nowMs);
    if (before !== undefined && this.versionOf(before) === this.versionOf(pod)) return;
    (this.#names.has(metadata.name) ? this.mixed : this.#names).add(metadata.name);
    this.onGiven(this.versionOf(pod));
  }

  claim(pod: Pod, seconds: number): void {
    const process = this.#processes.get(pod.metadata.name)!;
    const fails = process.version.quality === 'flaky' && this.#matches % 2 === 0;
    if (process.version.quality === 'flaky') this.#matches += 1;
    process.match = { fails, endsAtMs: this.nowMs + 1000 * (fails ? 2 : seconds) };
    this.put(applyPatch(pod, buildClaimPatch(pod, `match-${++this.#serial}`, this.nowMs)));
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
    for (const [pod, { version, startedAtMs, match }] of this.#processes) {
      const isLate = version.quality === 'late' && this.nowMs >= startedAtMs + version.afterSeconds * 1000;
      const hasErrors = version.quality === 'bad' || isLate || match?.fails === true;
      if (version.quality !== 'silent') this.samples.push({ pod, atMs: this.nowMs, hasErrors, version });
    }
  }

  #run(pod: Pod): void {
    const { name } = pod.metadata;
    const process = this.#processes.get(name);
    if (process && (isTerminating(pod) || process.version !== this.versionOf(pod)))
      process.stopsAtMs ??= this.nowMs + this.#stopMs;
    const isStopped = process === undefined || this.nowMs >= (process.stopsAtMs ?? Number.POSITIVE_INFINITY);
    if (isStopped && isTerminating(pod)) {
      this.watched.history.record(pod, this.nowMs);
      this.pods.delete(name);
      this.#processes.delete(name);
    } else if (isTerminal(pod)) return;
    else if (isStopped) this.#start(pod, 143);
    else if (this.nowMs >= (process.match?.endsAtMs ?? Number.POSITIVE_INFINITY)) this.#exit(pod);
    else if (this.#crashes(process)) {
      this.#start(pod, 1);
      this.onCrash(this.pods.get(name)!, process.version);
    } else this.#report(pod, pod.status!.containerStatuses![0]!, process);
  }

  #exit(pod: Pod): void {
    this.#processes.delete(pod.metadata.name);
    const status = pod.status!.containerStatuses![0]!;
    const terminated = { exitCode: 0, ...status.state?.running, finishedAt: formatRfc3339(this.nowMs) };
    const containerStatuses = [{ ...status, ready: false, state: { terminated } }];
    const ended: Pod = { ...pod, status: { ...pod.status, phase: 'Succeeded', containerStatuses } };
    this.put(withCondition(ended, conditionAt('Ready', 'False', this.nowMs)));
  }

  #crashes({ version, startedAtMs, stopsAtMs }: Process): boolean {
    return version.quality === 'crashing' && !stopsAtMs && this.nowMs >= startedAtMs + version.afterSeconds * 1000;
  }

  #start(pod: Pod, exitCode: number): void {
    const { match } = this.#processes.get(pod.metadata.name) ?? {};
    const process = { version: this.versionOf(pod), startedAtMs: this.nowMs, match };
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
