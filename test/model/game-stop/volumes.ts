/** What is true of the volumes: which process of which revision has each one, and how its save ends. */
import type { ContainerExit } from '../../../core/pods/crash.ts';
import type { ContainerStatus, Pod } from '../../../crds/kubernetes.ts';
import { iso } from '../../support/fixtures/pods.ts';
import type { Random } from '../random.ts';
import { actualStatusOf, hasEnded, isUp } from './containers.ts';
import type { World } from './world.ts';

export const LOST_NODE = 'node-lost';

/** Longer than Kubernetes' default period, and than the one that a template sets. */
const LONG_SAVE_MS = 36_000;
const SIGKILL = 137;

/** A game that has a volume mounted. */
export interface Process {
  pod: string;
  uid?: string;
  containerID?: string;
  volume: string;
  canWrite: boolean;
  /** Undefined while an update has relabeled its pod, and has yet to restart it. */
  revision?: string;
  /** Set by SIGTERM. */
  save?: { endsAtMs: number; exitCode: number };
}

interface Source {
  name: string;
  persistentVolumeClaim?: { claimName: string };
  hostPath?: { path: string };
}

/** The model's manifests mount one volume, so it needs no rule of the product to find it. */
export function findVolume({ spec }: Pod): Pick<Process, 'volume' | 'canWrite'> | undefined {
  const source = (spec.volumes as Source[] | undefined)?.find((each) => each.persistentVolumeClaim ?? each.hostPath);
  if (source === undefined) return undefined;
  const mounts = spec.containers.find(({ name }) => name === 'game')!.volumeMounts as Record<string, unknown>[];
  return {
    volume: source.persistentVolumeClaim?.claimName ?? source.hostPath!.path,
    canWrite: mounts.some(({ name, readOnly }) => name === source.name && !readOnly),
  };
}

export class Volumes {
  /** By the UID of the pod. Those of a lost node run on. */
  readonly processes = new Map<string | undefined, Process>();
  readonly random: Random;
  /** Undefined while the pod's game does not have the image of its revision. */
  revisionOf = (_pod: Pod): string | undefined => undefined;
  /** Whether the next save is as slow or as faulty as the draw says. */
  isBadSave = (): boolean => this.random.chance(0.4);
  onStart = (_process: Process): void => {};
  /** At the start, and when an update that restarts no game has changed the revision. */
  onRevision = (_process: Process): void => {};
  onCutShort = (_process: Process): void => {};
  readonly #world: World;
  /** By the UID of the pod, until its game starts again. */
  readonly #exits = new Map<string | undefined, ContainerExit>();
  /** When the other containers of each terminating pod end, and how. */
  readonly #sidecars = new Map<string | undefined, { endsAtMs: number; exitCode: number }>();

  constructor(world: World, random: Random) {
    this.#world = world;
    this.random = random;
    world.api.lingers = ({ metadata: { uid } }) =>
      world.draw.sigterm !== undefined && (this.processes.has(uid) || this.#exits.has(uid));
    // Only a forced deletion leaves a process behind. A person who removes a pod has made sure that it has stopped.
    world.api.server.listeners.push((plural, event, { metadata }) => {
      const process = plural === 'pods' && event === 'DELETED' ? this.processes.get(metadata.uid) : undefined;
      if (process && world.draw.sigterm && metadata.deletionGracePeriodSeconds === 0) this.#signal(process, 2);
      else if (process) this.processes.delete(metadata.uid);
    });
  }

  /** How the game ended that an update has stopped. */
  exitOf({ metadata }: Pod): ContainerExit | undefined {
    return this.#exits.get(metadata.uid);
  }

  hasSignaled(pod: Pod): boolean {
    const isExitUnreported =
      this.exitOf(pod) !== undefined && actualStatusOf(pod, 'game')?.state?.running !== undefined;
    return isExitUnreported || this.processes.get(pod.metadata.uid)?.save !== undefined;
  }

  /** The kubelet stops a game whose image was replaced, and reports nothing of its pod until it has exited. */
  delaysSync(pod: Pod): boolean {
    const process = this.processes.get(pod.metadata.uid);
    if (process === undefined || (isUp(pod, 'game') && process.save === undefined)) return false;
    this.#signal(process, Number(pod.spec.terminationGracePeriodSeconds));
    return true;
  }

  /** Call on each tick, before the kubelet syncs the other pods. */
  stop(): void {
    const { api } = this.#world;
    for (const process of this.processes.values()) {
      const pod = api.allPods.find(({ metadata }) => metadata.uid === process.uid);
      if (process.save && process.save.endsAtMs <= api.nowMs && pod?.spec.nodeName !== LOST_NODE) this.#exit(process);
    }
    for (const pod of api.allPods) {
      if (!pod.metadata.deletionTimestamp) {
        if (this.hasSignaled(pod) && isUp(pod, 'game')) this.#keepStopping(pod);
      } else if (pod.spec.nodeName === LOST_NODE || this.#world.has('kubeletOutage')) continue;
      else if (hasEnded(pod)) api.objects.delete(pod.metadata.name);
      else this.#terminate(pod);
    }
  }

  /** Call after the kubelet has synced the pods. */
  start(): void {
    const pods = this.#world.api.allPods.filter((pod) => !pod.metadata.deletionTimestamp && findVolume(pod));
    const idOf = (pod: Pod) => {
      const { state, containerID } = actualStatusOf(pod, 'game') ?? {};
      return state?.running && containerID;
    };
    for (const pod of pods)
      if (this.processes.get(pod.metadata.uid)?.containerID !== idOf(pod)) this.processes.delete(pod.metadata.uid);
    for (const pod of pods) if (isUp(pod, 'game')) this.#run(pod, idOf(pod));
  }

  #run(pod: Pod, containerID: string | undefined): void {
    const { name, uid } = pod.metadata;
    const known = this.processes.get(uid);
    const process = known ?? { pod: name, uid, containerID, ...findVolume(pod)! };
    if (known === undefined) {
      this.#world.log(`${name} loads ${process.volume}`);
      this.#exits.delete(uid);
      this.processes.set(uid, process);
      this.onStart(process);
    }
    const revision = this.revisionOf(pod);
    if (revision === undefined || revision === process.revision) return;
    process.revision = revision;
    this.onRevision(process);
  }

  /** A patch that restores the old image cannot take SIGTERM back. */
  #keepStopping(pod: Pod): void {
    const unreported = pod.spec.containers
      .flatMap(({ name }) => actualStatusOf(pod, name) ?? [])
      .map((status) => (status.name === 'game' ? { ...status, image: 'stopping' } : status));
    this.#world.api.objects.set(pod.metadata.name, { ...pod, unreported } as Pod);
  }

  #signal(process: Process, graceSeconds: number): void {
    const { api, draw } = this.#world;
    if (process.save !== undefined) return;
    const isBad = this.isBadSave();
    const isLong = isBad && (draw.sigterm === 'slow' || draw.sigterm === 'tooSlow');
    const usualMs = isLong ? LONG_SAVE_MS : 1_000 * (1 + this.random.below(4));
    const isKilled = draw.sigterm === 'ignored' || usualMs > graceSeconds * 1000;
    process.save = isKilled
      ? { endsAtMs: api.nowMs + graceSeconds * 1000, exitCode: SIGKILL }
      : { endsAtMs: api.nowMs + usualMs, exitCode: Number(isBad && draw.sigterm === 'failing') };
    this.#world.log(`${process.pod} gets SIGTERM`);
  }

  #exit(process: Process): void {
    const { uid, containerID, save } = process;
    this.processes.delete(uid);
    this.#exits.set(uid, { exitCode: save!.exitCode, finishedAt: iso(save!.endsAtMs), containerID });
    this.#world.log(`the game of ${process.pod} exits with ${save!.exitCode}`);
    if (save!.exitCode !== 0 && process.canWrite) this.onCutShort(process);
  }

  /** The kubelet reports no exit until all containers have ended. It removes the pod right after that, so a plan may miss it. */
  #terminate(pod: Pod): void {
    const { api, draw } = this.#world;
    const { name, uid, deletionGracePeriodSeconds: seconds = 0 } = pod.metadata;
    const process = this.processes.get(uid);
    if (process) this.#signal(process, seconds);
    const sidecarMs = draw.slowSidecar && isUp(pod, 'side') ? LONG_SAVE_MS : 0;
    const sidecar = this.#sidecars.get(uid) ?? {
      endsAtMs: api.nowMs + Math.min(sidecarMs, seconds * 1000),
      exitCode: sidecarMs > seconds * 1000 ? SIGKILL : 0,
    };
    this.#sidecars.set(uid, sidecar);
    if (process !== undefined || api.nowMs < sidecar.endsAtMs) return;
    const end = (status: ContainerStatus) => {
      const own = { exitCode: status.name === 'side' ? sidecar.exitCode : 0, finishedAt: iso(sidecar.endsAtMs) };
      const exit: ContainerExit | undefined = status.name === 'game' ? this.exitOf(pod) : own;
      const terminated = { containerID: status.containerID, ...status.state?.running, ...exit };
      return status.state?.running ? { ...status, ready: false, state: { terminated } } : status;
    };
    const containerStatuses = pod.spec.containers.flatMap((each) => actualStatusOf(pod, each.name) ?? []).map(end);
    const phase = containerStatuses.every(({ state }) => state?.terminated?.exitCode === 0) ? 'Succeeded' : 'Failed';
    api.update({ ...pod, unreported: undefined, status: { ...pod.status, phase, containerStatuses } } as Pod);
    if (this.random.chance(0.5)) api.objects.delete(name);
  }
}
