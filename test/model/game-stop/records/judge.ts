/** Compares the runs in Temporal with the stops that have happened. */
import type { StopRecord } from '../../../../crds/audit-record.ts';
import type { World } from '../world.ts';
import { recordExcuses } from './excuses.ts';
import type { Requesters } from './requesters.ts';
import type { Term, TrueStop } from './stops.ts';

/** For a lagging cache and a few lost writes. */
const NOTICE_MS = 30_000;
/** The manual's time in which an unused permit can be taken for a stop's. */
const PERMIT_MS = 30_000;

const PLANNED: readonly StopRecord['cause'][] = ['Update', 'ScaleIn', 'Replacement'];

/** Whether no leader both saw that moment, and had the time to store it. */
const isUnseen = ({ atMs, term }: { atMs: number; term?: Term }): boolean =>
  term === undefined || (term.endedAtMs ?? Infinity) <= atMs + NOTICE_MS;

const wentUnseen = ({ gone }: TrueStop): boolean => gone !== undefined && isUnseen(gone);

export class RecordJudge {
  readonly #world: World;
  readonly #stops: readonly TrueStop[];
  readonly #requesters: Requesters;

  constructor(world: World, stops: readonly TrueStop[], requesters: Requesters) {
    [this.#world, this.#stops, this.#requesters] = [world, stops, requesters];
  }

  check(records: readonly StopRecord[]): string[] {
    const byStop = Map.groupBy(records, (record) => this.#findStop(record));
    const invented = (byStop.get(undefined) ?? []).filter((record) => !this.#isUnusedPatch(record));
    return [
      ...invented.map(({ podUid, time }) => `a record tells of a stop that did not happen (${podUid}, ${time})`),
      ...this.#stops.flatMap((stop) =>
        this.#checkStop(stop, byStop.get(stop) ?? []).map(
          (violation) => `${violation} (${stop.pod.metadata.uid}, ${new Date(stop.atMs).toISOString()})`,
        ),
      ),
    ];
  }

  /** A pod is deleted once. A record of an update in place comes before its patch. */
  #findStop({ podUid, isInPlace = false, time }: Pick<StopRecord, 'podUid' | 'isInPlace' | 'time'>) {
    return this.#stops.find(
      (stop) =>
        stop.pod.metadata.uid === podUid &&
        stop.isInPlace === isInPlace &&
        (!isInPlace || Date.parse(time) <= stop.atMs),
    );
  }

  /** Only the pod could have shown that the patch never came. */
  #isUnusedPatch(record: StopRecord): boolean {
    const deletion = this.#findStop({ ...record, isInPlace: false });
    return recordExcuses.apply({ unusedPermit: deletion && deletion.origin === undefined && wentUnseen(deletion) });
  }

  /** The next leader cannot tell that the pod of a deleted workload was protected. */
  #isOwnerGone({ pod }: TrueStop): boolean {
    const [owner] = pod.metadata.ownerReferences ?? [];
    return (
      owner?.kind.startsWith('Game') === true && this.#world.api.objects.get(owner.name)?.metadata.uid !== owner.uid
    );
  }

  #checkStop(stop: TrueStop, [record, second]: StopRecord[]): string[] {
    if (second !== undefined) return ['a stop has two records'];
    const isUnreviewed = stop.origin === undefined;
    const isUnstored = stop.mayBeUnstored;
    if (record === undefined) {
      if (stop.record !== 'required') return [];
      const isMissed = wentUnseen(stop) || (isUnseen(stop) && this.#isOwnerGone(stop));
      const isExcused = recordExcuses.apply({
        goneUnseen: isMissed && isUnreviewed,
        forcedUnseen: isMissed && isUnstored,
        relayEndsMatch: stop.isRelayGone,
      });
      return isExcused ? [] : ['a stop has no record'];
    }
    this.#world.seen.add(`a record of ${stop.origin ?? 'no review'}${stop.isInPlace ? ' in place' : ''}`);
    const ageMs = stop.atMs - Date.parse(record.time);
    const unusedPermit = (isUnreviewed || isUnstored) && !record.isForced && (ageMs <= PERMIT_MS || wentUnseen(stop));
    const errors = this.#listErrors(stop, record);
    return [
      ...(errors.length > 0 && recordExcuses.apply({ unusedPermit }) ? [] : errors),
      ...this.#checkProofs(stop, record),
    ];
  }

  #listErrors(stop: TrueStop, record: StopRecord): string[] {
    const isPlanned = PLANNED.includes(record.cause);
    return Object.entries({
      'a free server has a record': stop.record === 'forbidden',
      'a record wrongly says that nobody played': record.players === 0 && !stop.wasEmpty,
      'a record wrongly says that the hook passed': record.hook === 'passed' && !stop.hasSaved,
      'a record hides a force': !record.isForced && stop.wasForced,
      'a record has the wrong cause': stop.origin === 'plan' && !isPlanned,
    }).flatMap(([violation, isBroken]) => (isBroken ? violation : []));
  }

  /** Nothing excuses these. */
  #checkProofs(stop: TrueStop, { end, isVerified, user, podUid }: StopRecord): string[] {
    if (end === 'clean') this.#world.seen.add('a clean end');
    if (isVerified) this.#world.seen.add('a verified name');
    return [
      ...(end === 'clean' && stop.readExitCode() !== 0 ? ['a record wrongly says that the game ended cleanly'] : []),
      ...(isVerified && this.#requesters.users.get(podUid) !== user ? ['a record verifies a false name'] : []),
    ];
  }
}
