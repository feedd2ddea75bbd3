/** The invariants of one server's counters, list and lock: each change has one author, and reaches the pod once. */
import { isDeepStrictEqual } from 'node:util';
import type { Pod } from '../../../../crds/kubernetes.ts';
import { stateOf } from '../invariants.ts';
import type { Checker } from '../network.ts';
import { excuses } from './excuses.ts';
import { idsOf, isShared, LOCK, labelOf, listAddedIds, subtract, type Values, valuesOf } from './pods.ts';
import type { Request } from './requests.ts';

/** What one process of the sidecar has acknowledged. */
export class Calls {
  /** The sum of the game's changes after each call, and how much of that the pod has got. */
  readonly sums = { seats: [0], score: [0] };
  readonly written = { seats: 0, score: 0 };
  /** The values that the pod is still to get, and to lose. */
  readonly added = new Set<string>();
  readonly removed = new Set<string>();
  /** What the game expects to read: its score, and whether the list has a value. */
  score: number | undefined;
  readonly players = new Map<string, boolean>();
}

export class Ledger {
  calls = new Calls();
  readonly #name: string;
  readonly #checker: Checker;
  #pod: Pod;
  /** A patch of a killed sidecar has landed, which the next one could not know of. */
  #hasLatePatch = false;
  #unlocks = 0;
  #lock: { name: string; version: number } | undefined;
  #expectsUnlock: Calls | undefined;
  /** The claim of the latest lock, until the pod's own label has that. */
  #uncopied: { id: string; hasEnded: boolean } | undefined;

  constructor(pod: Pod, checker: Checker) {
    this.#name = pod.metadata.name;
    this.#pod = pod;
    this.#checker = checker;
  }

  /** Returns the function to call with the answer. A seat is on the pod by then, and a refused call is undone. */
  beginCount(key: 'seats' | 'score', from: number, to: number): (isDone: boolean) => void {
    const { calls } = this;
    const sums = calls.sums[key];
    sums.push(sums.at(-1)! + to - from);
    if (key === 'score') calls.score = undefined;
    return (isDone) => {
      if (key === 'score') calls.score = isDone ? to : from;
      if (!isDone) sums.push(sums.at(-1)! + from - to);
      else if (to > from && calls.written[key] !== sums.at(-1) && !this.#excuse())
        this.#report(`the game is given ${key} that the pod has not stored`);
    };
  }

  /** The same for one value that is added or removed. */
  beginPlayer(value: string, isAdded: boolean): (isDone: boolean) => void {
    const { added, removed, players } = this.calls;
    (isAdded ? added : removed).add(value);
    players.delete(value);
    return (isDone) => {
      if (isDone) players.set(value, isAdded);
      else removed.add(value);
      if (isDone && isAdded && added.has(value))
        this.#report(`the game is given ${value}, which the pod has not stored`);
    };
  }

  /** A lock that the game has not seen yet may replace the unlock. */
  recordUnlock(shown: object, givenVersion: number): void {
    this.#unlocks += 1;
    const { name, version = 0 } = this.#lock ?? {};
    if (name === undefined || (name in shown && version <= givenVersion)) this.#expectsUnlock = this.calls;
  }

  checkAllocations(before: Pod, after: Pod, requests: readonly Request[]): void {
    const expected = valuesOf(before);
    const [{ seats }, { players }] = [expected.counters, expected.lists];
    for (const [index, { name, ...request }] of requests.entries()) {
      seats.count += request.seats ?? 0;
      if (request.isPlayer && players.values.length >= players.capacity) this.#report(`${name} joins a full list`);
      if (request.isPlayer && !players.values.includes(name)) players.values.push(name);
      this.calls.players.delete(name);
      if (request.locks) this.#checkLock(name, index > 0 || stateOf(before) === 'claimed', before, after, index);
    }
    if (seats.count > seats.capacity) this.#report(`${seats.count} of ${seats.capacity} seats are given`);
    if (requests.length > 0 && seats.count === seats.capacity) this.#checker.seen.add('the last seat is given');
    const { counters, lists } = valuesOf(after);
    if (!isDeepStrictEqual([counters, lists], [expected.counters, expected.lists]))
      this.#report(`${requests.map(({ name }) => name).join()} leave ${JSON.stringify([counters, lists])}`);
    this.#observe(after);
  }

  /** The pod gets the game's calls up to one of them, and loses nothing else. */
  checkSidecarPatch(calls: Calls, before: Pod, after: Pod): void {
    const [had, has] = [valuesOf(before), valuesOf(after)];
    this.#hasLatePatch ||= calls !== this.calls && !isDeepStrictEqual(had, has);
    for (const key of ['seats', 'score'] as const) {
      const change = has.counters[key].count - had.counters[key].count;
      calls.written[key] += change;
      if (change !== 0 && !calls.sums[key].includes(calls.written[key]) && !this.#excuse())
        this.#report(`the sidecar changes ${key} by ${calls.written[key]}, and the game by ${calls.sums[key].join()}`);
    }
    const [from, to] = [had.lists.players.values, has.lists.players.values];
    const others = [
      ...subtract(to, from).filter((value) => !calls.added.delete(value)),
      ...subtract(from, to).filter((value) => !calls.removed.delete(value)),
    ];
    if (others.length > 0) this.#report(`the sidecar adds or removes ${others.join()}, which the game has not`);
    if (labelOf(after, LOCK) === 'false') this.#uncopied = undefined;
    this.#observe(after);
  }

  /** The game reads its own writes. */
  checkView({ counters, lists }: Values): void {
    const { score = counters.score.count, players } = this.calls;
    if (score !== counters.score.count && !this.#excuse())
      this.#report(`the game has set the score ${score}, and reads ${counters.score.count}`);
    for (const [value, isIn] of players) {
      if (lists.players.values.includes(value) === isIn) continue;
      players.delete(value);
      if (!isIn || !this.#excuse()) this.#report(`the game's ${isIn ? 'addition' : 'removal'} of ${value} is undone`);
    }
  }

  checkQuiet(view: Values, lock: string | undefined, pod: Pod): void {
    const { counters, lists } = valuesOf(pod);
    if (!isDeepStrictEqual(view, { counters, lists }))
      this.#report(`the game sees ${JSON.stringify(view)}, and the pod has ${JSON.stringify({ counters, lists })}`);
    for (const key of ['seats', 'score'] as const)
      if (this.#countUnwritten(key) !== 0 && !this.#excuse())
        this.#report(`a change of ${key} by ${this.#countUnwritten(key)} is never written`);
    if (lock !== labelOf(pod, LOCK)) this.#report(`the game sees the lock as ${lock}, unlike the pod`);
    if (this.#expectsUnlock && lock !== 'true' && !excuses.apply({ killedSidecar: this.#expectsUnlock !== this.calls }))
      this.#report('an unlock is lost');
  }

  /** A free server is taken whatever its label says. */
  #checkLock(name: string, isJoin: boolean, before: Pod, after: Pod, index: number): void {
    if (isJoin) this.#checker.seen.add('an unlock admits a join');
    if (isJoin && this.#unlocks === 0 && !excuses.apply({ uncopiedLock: this.#uncopied?.hasEnded }))
      this.#report(`${name} passes the lock`);
    // A label that has outlasted its lock stands for no unlock.
    if (isJoin || (labelOf(before, LOCK) === 'true' && !this.#uncopied?.hasEnded))
      this.#unlocks = Math.max(0, this.#unlocks - 1);
    this.#lock = { name, version: Number(after.metadata.resourceVersion) };
    this.#expectsUnlock = undefined;
    this.#uncopied = { id: listAddedIds(before, after)[index]!, hasEnded: false };
  }

  #observe(pod: Pod): void {
    const [lock, ids] = [this.#uncopied, idsOf(pod)];
    const hasClaim = isShared(this.#pod) ? ids.includes(lock?.id ?? '') : stateOf(pod) === 'claimed';
    if (lock !== undefined && !hasClaim) lock.hasEnded = true;
    this.#pod = pod;
  }

  #countUnwritten = (key: 'seats' | 'score') => this.calls.sums[key].at(-1)! - this.calls.written[key];

  #excuse = () => excuses.apply({ lateWrite: this.#hasLatePatch });

  #report(violation: string): void {
    this.#checker.report(`${this.#name}: ${violation}`);
  }
}
