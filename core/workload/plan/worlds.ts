/**
 * No older version starts on a world unless a person has asked, because a game may convert its world when it loads it.
 * A revision is older if it has a lower number. A revert of the template gives its revision the highest one.
 *
 * A pod shows what runs on its world. For the time without one, `status.newerWorlds` has each world that is ahead of the
 * stable revision, or of the one that a released ordinal had. A move stores its entry before it is sent, because Holdfast may be down for all of the new pod's life.
 */
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Pod, PodSpec } from '../../../crds/kubernetes.ts';
import { isGameStatefulSet } from '../../kinds.ts';
import { containerStatusOf } from '../../pods/containers.ts';
import { heldOrdinalsOf } from '../../pods/held-ordinals.ts';
import { imagePatchOf } from '../../pods/in-place/state.ts';
import {
  describeInitContainerFailure,
  FAILURE_WAITING_REASONS,
  isActive,
  isTerminal,
  isTerminating,
  revisionOf,
} from '../../pods/predicates.ts';
import { equalGameTemplates } from '../../pods/variable-order.ts';
import {
  nameWorlds,
  placeOf,
  protectsWorlds,
  readWorldRecord,
  type WorldEntry,
  type WorldRecord,
} from '../../pods/world-record.ts';
import { listWriters } from '../../pods/worlds.ts';
import { isSameVersion } from '../../rollout/skip-steps.ts';
import type { Safeguards } from '../../rollout/types.ts';
import { hasOneServer } from './limits.ts';
import type { Move, PlanInput, PlanWorlds } from './types.ts';

type Input = PlanInput<GameWorkload>;

/** A pod that is only starting is `unknown`, because its status lags behind its node. */
function judgeStart(pod: Pod): 'started' | 'cannot-start' | 'unknown' {
  const before = imagePatchOf(pod)?.lastContainerStatuses;
  const names = before ? Object.keys(before) : listWriters(pod);
  const isNew = (name: string): boolean => {
    const id = containerStatusOf(pod, name)?.containerID;
    return id !== undefined && id !== before?.[name]?.containerID;
  };
  if (names.length === 0 || names.some(isNew)) return 'started';
  const isStuck = (name: string): boolean =>
    FAILURE_WAITING_REASONS.has(containerStatusOf(pod, name)?.state?.waiting?.reason ?? '') &&
    !before?.[name]?.replacesPatch;
  const hasNoChance = !before && (!pod.spec.nodeName || isTerminal(pod) || describeInitContainerFailure(pod));
  return hasNoChance || names.every(isStuck) ? 'cannot-start' : 'unknown';
}

export class Worlds implements PlanWorlds {
  /** What the status should have. */
  readonly record: WorldRecord = new Map();
  /** The places in `record` on which a newer revision may have run. */
  readonly changed = new Set<number>();
  readonly #input: Input;
  readonly #stableSpec: PodSpec | undefined;
  readonly #numbers: ReadonlyMap<string, number>;
  readonly #released: ReadonlyMap<number, string>;
  /** For each revision that an abort returns to: those that are newer, by more than a restart. */
  readonly #newer = new Map<string, ReadonlySet<string>>();

  constructor(input: Input, released: ReadonlyMap<number, string> = new Map()) {
    const { workload, revisions, stableRevision } = input;
    this.#input = input;
    this.#released = released;
    this.#numbers = new Map(revisions.map(({ name, number }) => [name, number]));
    this.#stableSpec = revisions.find(({ name }) => name === stableRevision)?.template.spec;
    const history = {
      templates: new Map(revisions.map(({ name, template }) => [name, template])),
      isEqual: equalGameTemplates,
    };
    for (const base of new Set([stableRevision, ...released.values()])) {
      const later = revisions.filter(({ number }) => number > this.#numberOf(base));
      if (later.length === 0 || !protectsWorlds(workload, this.#stableSpec)) continue;
      const newer = later.flatMap(({ name }) => (isSameVersion(history, base, name) ? [] : name));
      if (newer.length > 0) this.#newer.set(base, new Set(newer));
    }
    if (this.#newer.size === 0) return;
    const stored = readWorldRecord(workload);
    const pods = Map.groupBy(input.pods, ({ metadata }) => placeOf(workload, metadata.name));
    const places = new Set([...stored.keys(), ...pods.keys()]).difference(new Set(heldOrdinalsOf(workload)));
    for (const place of places) this.#read(place, pods.get(place) ?? [], stored.get(place));
  }

  /** A revision that somebody has deleted is taken for the newest. */
  #numberOf = (revision: string): number => this.#numbers.get(revision) ?? Number.MAX_SAFE_INTEGER;

  #isNewer = (place: number, revision: string): boolean =>
    this.#newer.get(this.#released.get(place) ?? this.#input.stableRevision)?.has(revision) === true;

  /** A person has aborted the rollout. */
  #isSentBack(place: number): boolean {
    const { allowance, stableRevision, isAbortAutomatic, isOutage } = this.#input;
    const isBack = this.#released.has(place)
      ? allowance?.released === 'return'
      : allowance?.revision === stableRevision;
    return isBack && !isAbortAutomatic && !isOutage;
  }

  #read(place: number, pods: Pod[], stored: WorldEntry | undefined): void {
    const { workload, unresolved, isOutage, updateRevision } = this.#input;
    const newer = pods.filter((pod) => this.#isNewer(place, revisionOf(pod)));
    if (newer.length === 0 && stored === undefined) return;
    const writes = unresolved.filter(({ pod }) => placeOf(workload, pod) === place);
    const isRefused = stored?.unstarted && writes.length > 0 && writes.every(({ outcome }) => outcome === 'refused');
    // The pods tell more than the entry, unless they are leaving or a write to them may be under way.
    const isNeeded = pods.every(isTerminating) || writes.length > 0 || isOutage;
    const known = stored && (this.#numbers.has(stored.revision) ? stored.revision : updateRevision);
    const kept =
      known && this.#isNewer(place, known) && isNeeded && !isRefused && !this.#isSentBack(place) ? [known] : [];
    const [revision] = [...kept, ...newer.map(revisionOf)].sort((a, b) => this.#numberOf(b) - this.#numberOf(a));
    if (revision === undefined) return;
    const starts = newer.map(judgeStart);
    const unstarted = (stored === undefined || stored.unstarted === true) && !starts.includes('started');
    const isUntouched = unstarted && starts.length > 0 && !starts.includes('unknown');
    if (isUntouched && newer.every(isTerminating)) return;
    this.record.set(place, unstarted ? { revision, unstarted } : { revision });
    if (!isUntouched) this.changed.add(place);
  }

  /** Whether the stable revision must not replace this pod. */
  keeps(pod: string): boolean {
    if (this.changed.size === 0) return false;
    const place = placeOf(this.#input.workload, pod);
    return this.changed.has(place) && !this.#isSentBack(place);
  }

  /** The revision that this new pod gets instead of `planned`. */
  revisionFor(pod: string, planned: string, partition: number): string {
    const { workload, pods } = this.#input;
    const last = this.keeps(pod) ? this.record.get(placeOf(workload, pod))!.revision : planned;
    if (this.#numberOf(planned) >= this.#numberOf(last)) return planned;
    // Replicas that share their volumes run both revisions on them by design.
    const isShared = !isGameStatefulSet(workload) && !hasOneServer(workload);
    return isShared && (partition > 0 || pods.some((each) => isActive(each) && revisionOf(each) === planned))
      ? planned
      : last;
  }

  /** Corrects the revisions of new pods, and adds what each move must store. `repairs` has the next revision of deleted pods, by UID. */
  apply(moves: Move[], partition: number, repairs: ReadonlyMap<string, string> = new Map()): Move[] {
    if (this.#newer.size === 0) return moves;
    const { workload, pods } = this.#input;
    const podsByName = new Map(pods.map((pod) => [pod.metadata.name, pod]));
    const held = new Set(heldOrdinalsOf(workload));
    return moves.map((planned) => {
      const place = placeOf(workload, planned.pod);
      if (held.has(place)) return planned;
      const move =
        planned.act === 'create'
          ? { ...planned, revision: this.revisionFor(planned.pod, planned.revision, partition) }
          : planned;
      const isChanged = this.changed.has(place);
      // A missing pod counts as one that has run, so the entry of a pod that cannot start must go before the pod.
      if (move.act === 'delete' && this.record.has(place) && !isChanged) return { ...move, world: null };
      const revision = move.act === 'delete' ? repairs.get(move.uid) : 'revision' in move ? move.revision : undefined;
      const pod = podsByName.get(move.pod);
      if (revision === undefined || !this.#isNewer(place, revision) || (pod && revisionOf(pod) === revision))
        return move;
      return { ...move, world: isChanged ? { revision } : { revision, unstarted: true } };
    });
  }

  /** Names the worlds in `changed`. Undefined if there are none. */
  nameChanged(): string | undefined {
    return nameWorlds(this.#input.workload, this.changed, this.#stableSpec) || undefined;
  }

  /**
   * An automatic abort pauses while the rollout has this setting. It is withdrawn only after such an abort, and only on the
   * evidence of the pods, so a late signal cannot send a world back.
   */
  withSafeguard(safeguards: Safeguards | undefined): Safeguards | undefined {
    const { workload, isAbortAutomatic } = this.#input;
    if (!protectsWorlds(workload, this.#stableSpec)) return safeguards;
    if (!isAbortAutomatic) return { ...safeguards, keepsWorlds: {} };
    const names = this.nameChanged();
    return names === undefined ? safeguards : { ...safeguards, keepsWorlds: { names } };
  }
}
