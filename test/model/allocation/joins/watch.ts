/** The invariants of one game's watch: it shows each allocation of its pod once, in order, with its own result. */
import type { GameServer } from '../../../../apps/agones-sdk/generated/sdk_pb.ts';
import type { Pod } from '../../../../crds/kubernetes.ts';
import { stateOf } from '../invariants.ts';
import type { Checker } from '../network.ts';
import { excuses } from './excuses.ts';
import { isShared } from './pods.ts';
import type { Request } from './requests.ts';

interface Allocation {
  id: string;
  request: Request;
  /** The count that it has left. */
  seats: number;
  isJoin: boolean;
}

interface Entry extends Allocation {
  isShown?: boolean;
  /** Its whole claim has ended by a release. */
  isReleased?: boolean;
  wasClosed: boolean;
}

export const timeOf = ({ objectMeta }: GameServer) => objectMeta!.annotations['agones.dev/last-allocated'];

export class Watch {
  /** The times of the game's own allocations. */
  readonly own = new Set<string | undefined>();
  readonly #name: string;
  readonly #checker: Checker;
  /** Each claim with its joins, in the order of the patches. */
  readonly #claims: Entry[][] = [];
  /** Absent while the watch is closed. */
  #last: { time: string | undefined } | undefined;

  constructor(name: string, checker: Checker) {
    this.#name = name;
    this.#checker = checker;
  }

  recordAllocation(allocation: Allocation): void {
    const isNew = !allocation.isJoin || this.#claims.at(-1)?.some(({ isReleased }) => isReleased) !== false;
    if (isNew) this.#claims.push([]);
    this.#claims.at(-1)!.push({ ...allocation, wasClosed: this.#last === undefined });
  }

  recordReleases(after: Pod, ids: readonly string[]): void {
    for (const claim of this.#claims)
      if (stateOf(after) !== 'claimed' || (isShared(after) && ids.includes(claim[0]!.id)))
        for (const entry of claim) entry.isReleased = true;
  }

  open(server: GameServer): void {
    this.#last = { time: timeOf(server) };
  }

  close(): void {
    this.#last = undefined;
    for (const entry of this.#claims.flat()) entry.wasClosed = true;
  }

  /** A game takes each new time for a match. */
  checkChange(server: GameServer): void {
    const time = timeOf(server);
    if (this.#last === undefined || time === this.#last.time) return;
    this.#last = { time };
    if (this.own.has(time)) return;
    const { annotations } = server.objectMeta!;
    const waiting = this.#claims
      .flat()
      .filter(({ request, isShown }) => request.name === annotations.request && !isShown);
    // An ID can return after its release.
    const entry = waiting.find((each) => !each.isReleased && !each.wasClosed) ?? waiting.at(-1);
    if (entry === undefined) return void this.#report(`${annotations.request} again, or without an allocation`);
    entry.isShown = true;
    const { request, isJoin, seats } = entry;
    if (!(request.name in annotations)) this.#report(`${request.name} without its metadata`);
    if (waiting.length > 1) return;
    const claim = this.#claims.find((each) => each.includes(entry))!;
    const [earlier, later] = [claim.slice(0, claim.indexOf(entry)), claim.slice(claim.indexOf(entry) + 1)];
    const isNew = ({ request: { name } }: Entry) => [...earlier, entry].every((each) => each.request.name !== name);
    const early = later.find((each) => each.isShown || (isNew(each) && each.request.name in annotations));
    if (early !== undefined) this.#report(`${early.request.name} before ${request.name}`);
    const count = Number(server.status!.counters.seats!.count);
    if (request.seats && count !== seats) this.#report(`${request.name} with ${count} seats, and not ${seats}`);
    if (isJoin && later.length > 0) this.#checker.seen.add('the game sees a join that another has followed');
  }

  checkQuiet(): void {
    for (const { request, isShown, isReleased, wasClosed } of this.#claims.flat())
      if (!isShown && !excuses.apply({ unseenRelease: isReleased, closedWatch: wasClosed }))
        this.#report(`nothing of ${request.name}`);
  }

  #report(what: string): undefined {
    this.#checker.report(`the watch of ${this.#name} shows ${what}`);
  }
}
