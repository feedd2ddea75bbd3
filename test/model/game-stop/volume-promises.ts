/** The invariants about worlds, for game workloads and guards. They read the processes and what people did, and no record of the product. */
import type { Pod } from '../../../crds/kubernetes.ts';
import { findVolume, type Process } from './volumes.ts';
import type { World } from './world.ts';

/** Nothing but its name tells the model that this pod is no server. */
export const BACKUP = 'backup';

export class VolumePromises {
  /** Whether the workload promises one server for each world. Several replicas and surge pods share one on purpose. */
  isExclusive = true;
  onOlderRevision = (_message: string, _process: Process): void => {};
  onSecondWriter = (_message: string, _process: Process): void => {};
  onTooLittleTime = (_message: string, _process: Process): void => {};
  /** The names of all pods with a save that was killed or has failed. */
  readonly cutShort = new Set<string>();
  /** The first such save of this rollout that nobody has answered. */
  unanswered?: string;
  readonly #world: World;
  /** The revisions that people have asked for, the latest last. */
  readonly #asked: string[] = [];
  /** By volume: the revision that last ran, and those that its pods have been given on request since. */
  readonly #volumes = new Map<string, { revision?: string; granted: Set<string> }>();
  /** The processes that this rollout has stopped. */
  #stopped = new WeakSet<Process>();

  constructor(world: World) {
    this.#world = world;
    world.volumes.onStart = (process) => this.#checkWriters(process);
    world.volumes.onRevision = (process) => this.#checkRevision(process);
    world.volumes.onCutShort = (process) => {
      this.cutShort.add(process.pod);
      if (world.draw.sigterm === 'slow')
        this.onTooLittleTime(`a world got too little time to save: ${process.pod}`, process);
      if (this.#stopped.has(process)) this.unanswered ??= process.pod;
    };
  }

  /** A person applies or reverts the template, aborts, or rolls back. That begins another rollout. */
  noteRequest(revision: string): void {
    this.#asked.push(revision);
    this.noteAnswer();
  }

  noteAnswer(): void {
    this.unanswered = undefined;
    this.#stopped = new WeakSet();
  }

  /** A pod is created or patched. It may start after the request for its revision has been withdrawn. */
  noteRevision(pod: Pod, revision: string): void {
    const { volume } = findVolume(pod) ?? {};
    const known = this.#volumes.get(volume ?? '');
    if (known && !this.#goesBack(known.revision, revision)) known.granted.add(revision);
  }

  /** An update stops the game of this pod. Returns the pod whose save should have halted it. */
  noteUpdate({ metadata }: Pod): string | undefined {
    const process = this.#world.volumes.processes.get(metadata.uid);
    if (!process?.canWrite) return undefined;
    this.#stopped.add(process);
    return this.unanswered;
  }

  /** The processes that this rollout has stopped, and that have yet to exit. */
  listSaving(): Process[] {
    return [...this.#world.volumes.processes.values()].filter((process) => this.#stopped.has(process));
  }

  /** `to` was applied before `from`, and nobody has asked for it since `from` was last asked for. */
  #goesBack(from = '', to: string): boolean {
    const asked = this.#asked;
    return asked.indexOf(to) < asked.indexOf(from) && asked.lastIndexOf(to) < asked.lastIndexOf(from);
  }

  #checkRevision(process: Process): void {
    const { pod, volume, revision = '', canWrite } = process;
    const { revision: last, granted } = this.#volumes.get(volume) ?? {};
    if (!canWrite || pod === BACKUP || last === revision) return;
    this.#volumes.set(volume, { revision, granted: new Set() });
    if (this.isExclusive && this.#goesBack(last, revision) && !granted!.has(revision))
      this.onOlderRevision(
        `an older revision runs on a world: ${pod} has ${revision} on ${volume} after ${last}`,
        process,
      );
  }

  #checkWriters(process: Process): void {
    const writers = [...this.#world.volumes.processes.values()].filter(
      ({ pod, volume, canWrite }) => canWrite && volume === process.volume && pod !== BACKUP,
    );
    if (this.isExclusive && writers.length > 1 && writers.includes(process))
      this.onSecondWriter(`two servers run on one world: ${writers.map(({ pod }) => pod).join(' and ')}`, process);
  }
}
