/** What is really on the volume and in the bucket, and the promises that hold whenever a process touches them. */
import type { WorldRecord } from '../../../core/restic/record.ts';
import type { ComputeNodeBackup } from '../../../crds/compute/compute-node-backup.ts';
import { type Excuse, excuses } from './excuses.ts';

export const [OLD, NEW] = ['world-v1', 'world-v2'];

/** A game, or the restic of a pod. */
export interface Process {
  pod: string;
  podUid: string;
  node: string;
  /** Its pod was deleted while its node was lost. */
  isGivenUp?: boolean;
  /** Its node was deleted while it ran, or its pod with force and without a finalizer. */
  isDeclaredDead?: boolean;
}

export interface Game extends Process {
  revision: string;
  isSaving: boolean;
  /** The controller has yet to label its pod. */
  isUnseen: boolean;
}

/** The files of the volume. Each write makes a new object. */
export interface Save {
  name: string;
  author?: Process & Partial<Game>;
  /** Only `NEW` can read it. */
  isConverted?: boolean;
  isHalfRestored?: boolean;
}

export interface Snapshot {
  record: WorldRecord;
  /** The files when the copy began, and when it ended. */
  first: Save;
  last: Save;
  /** A ComputeNodeBackup has said that it is complete. */
  isReported?: boolean;
}

export class World {
  readonly trace: string[] = [];
  readonly violations: string[] = [];
  /** The situations that the run has reached. */
  readonly seen = new Set<string>();
  readonly bucket = new Map<string, Snapshot>();
  /** The processes that have the volume open for writing. */
  readonly writers = new Set<Process>();
  files: Save = { name: 'empty' };
  hasBackupOnStop = true;
  /** How many a script has made, after its preparation. */
  writes = 0;
  /** The user has removed a lock, or deleted the object that had it. */
  isUnlocked = false;
  /** The latest restore, until a game has started on its files. */
  #restored: { spec: ComputeNodeBackup['spec']; files: Save } | undefined;
  /** A plain restore has brought converted files back. Undoing a rollback that has failed does not count. */
  #isConvertedByHand = false;
  readonly #lastSaves = new Map<string, Save>();
  #saves = 0;

  log(line: string) {
    this.trace.push(line);
  }

  violate(promise: string, conditions: Partial<Record<Excuse, boolean | undefined>> = {}) {
    if (excuses.apply(conditions)) return;
    this.violations.push(promise);
    this.log(`VIOLATION: ${promise}`);
  }

  replaceVolume() {
    this.files = { name: 'empty' };
    this.#restored = undefined;
    this.writers.clear();
    this.#lastSaves.clear();
  }

  startGame(game: Game) {
    const { files, isUnlocked: unlocked } = this;
    const { author } = files;
    const declaredDead = author?.isDeclaredDead;
    const start = `${game.revision} starts on ${files.name}`;
    this.log(`  ${game.pod}: ${start}`);
    this.#open(game);
    if (files.isHalfRestored) this.violate(`${start}, which is half restored`, { unlocked, declaredDead });
    else if (this.hasBackupOnStop && author?.revision !== game.revision && !this.#isBackedUp(files))
      this.violate(`${start}, which has no backup`, {
        ...{ unlocked, declaredDead },
        ...{ lostServer: author?.isGivenUp, unseenPod: author?.isUnseen },
      });
    if (game.revision === OLD && files.isConverted)
      this.violate(`${start}, which is converted`, {
        ...{ unlocked, declaredDead },
        ...{ plainRestore: this.#isConvertedByHand, lostServer: author?.isGivenUp },
      });
    if (this.#restored?.files === files && this.#restored.spec.stop?.revisions) {
      if (game.revision === NEW) this.violate(`${start}, which a rollback has restored`, { unlocked });
      else this.seen.add('the old version started after a rollback');
    }
    this.#restored = undefined;
    this.save(game);
  }

  save(game: Game) {
    // The volume of its claim is gone.
    if (!this.writers.has(game)) return;
    const isConverted = game.revision === NEW || this.files.isConverted;
    this.files = { name: `save ${++this.#saves}`, author: game, isConverted };
    this.#lastSaves.set(game.podUid, this.files);
  }

  beginRestore(restic: Process, skipBackup: boolean) {
    const { files } = this;
    this.#open(restic);
    if (!files.isHalfRestored && !this.#isBackedUp(files))
      this.violate(`a restore overwrites ${files.name}, which has no backup`, {
        skipBackup,
        unlocked: this.isUnlocked,
        declaredDead: files.author?.isDeclaredDead,
      });
    this.restoreSome(restic);
  }

  restoreSome(restic: Process) {
    if (this.writers.has(restic)) this.files = { name: 'a mix', author: restic, isHalfRestored: true };
  }

  endRestore(restic: Process, spec: ComputeNodeBackup['spec'], { first }: Snapshot) {
    if (!this.writers.has(restic)) return;
    this.files = first;
    this.#restored = { spec, files: first };
    if (first.isConverted && spec.stop?.reason !== 'undo') this.#isConvertedByHand = true;
    this.seen.add(`a ${spec.stop?.reason} succeeded`);
  }

  /** Call when the backup's status gets its snapshot. */
  checkBackup({ metadata, spec, status }: ComputeNodeBackup) {
    const { consistency, snapshot: reported } = status!;
    const snapshot = Object.assign(this.bucket.get(reported!.id)!, { isReported: true });
    const { first, last } = snapshot;
    const { isAfterStop, server } = reported!.world!;
    const subject = `${metadata.name} has ${first.name} to ${last.name}`;
    const { isDeclaredDead: declaredDead, isGivenUp, podUid: authorUid } = last.author ?? {};
    const conditions = { unlocked: this.isUnlocked, declaredDead };
    this.seen.add(`a backup was ${consistency}`);
    if (first.isHalfRestored || last.isHalfRestored) this.violate(`${subject}, which is half restored`, conditions);
    if (first !== last && [consistency, reported!.world!.consistency].some((each) => each !== 'Running'))
      this.violate(`${subject}, and says ${consistency} and ${reported!.world!.consistency}`, conditions);
    if (!isAfterStop || spec.atStop === undefined) return;
    const isRunning = [...this.writers].find(({ podUid }) => podUid === server?.podUid);
    // A claim that was created again has nothing of that server, and must have nothing of another.
    const expected = this.#lastSaves.get(server!.podUid!);
    if (isRunning || [first, last].some((files) => (expected ? files !== expected : files.author)))
      this.violate(`${subject}, and not the last save of ${server?.pod}, ${expected?.name}`, {
        ...conditions,
        declaredDead: declaredDead ?? expected?.author?.isDeclaredDead,
        lostServer: isGivenUp && authorUid !== server?.podUid,
      });
  }

  #open(process: Process) {
    for (const other of this.writers) {
      const game = 'revision' in process && 'revision' in other ? (other as Game) : undefined;
      this.violate(`${process.pod} writes beside ${other.pod}`, {
        unlocked: this.isUnlocked && game === undefined,
        declaredDead: other.isDeclaredDead,
        lostServer: game?.isGivenUp,
        unseenPod: other.isGivenUp === undefined && (other as Game).isUnseen,
      });
    }
    this.writers.add(process);
  }

  #isBackedUp(files: Save) {
    const has = ({ first, last, isReported }: Snapshot) => isReported && first === files && last === files;
    return files.author === undefined || files === this.#restored?.files || this.bucket.values().some(has);
  }
}
