/** The GameServer that a game reads and watches. It is kept in memory, so no read waits for the API server. */
import { create, equals } from '@bufbuild/protobuf';
import { FLEET_LABEL, LAST_ALLOCATED_ANNOTATION, viewAddress, viewMetadata } from '../../core/claims/agones-view.ts';
import { isOwnClaim } from '../../core/claims/claim.ts';
import { givenIdOf } from '../../core/claims/data.ts';
import { isJoined } from '../../core/claims/joins.ts';
import { placesOf } from '../../core/claims/matches.ts';
import { entryOf, type List, mapEntries } from '../../core/claims/values.ts';
import type { SdkSettings } from '../../core/pods/agones-sdk.ts';
import {
  ALLOCATION_LOG_ANNOTATION,
  CLAIM_DATA_ANNOTATION,
  JOINS_ANNOTATION,
  VALUES_ANNOTATION,
} from '../../crds/api.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { toStatus } from '../agones-protocol/values.ts';
import type { Game, Match } from './game.ts';
import { type GameServer, GameServerSchema } from './generated/sdk_pb.ts';
import type { PendingMetadata } from './metadata.ts';
import type { GameValues } from './values.ts';

/** A game that does not read its watch loses the oldest changes, instead of the sidecar's memory. It loses no join. */
const MAX_UNREAD = 256;
const HIDDEN_KEYS = [LAST_ALLOCATED_ANNOTATION, VALUES_ANNOTATION, JOINS_ANNOTATION, ALLOCATION_LOG_ANNOTATION];

/** A change with matches has the server as it was before them. */
interface Change {
  server: GameServer;
  matches?: readonly Match[];
}

interface Watcher {
  unread: Change[];
  wake(): void;
}

const toSeconds = (time: string | undefined): bigint => BigInt(Math.floor(Date.parse(time ?? '') / 1000) || 0);

const hasJoins = ({ matches }: Change): boolean => matches?.some(({ isJoin }) => isJoin) === true;

/** Builds each change only when it is read, because one version of the pod can bring a thousand joins. */
function* listServers({ server, matches }: Change): Generator<GameServer> {
  if (matches === undefined) return yield server;
  let [objectMeta, status] = [server.objectMeta!, server.status!];
  for (const { atMs, metadata, counts = {} } of matches) {
    objectMeta = {
      ...objectMeta,
      labels: { ...objectMeta.labels, ...metadata.labels, [FLEET_LABEL]: objectMeta.labels[FLEET_LABEL]! },
      annotations: {
        ...objectMeta.annotations,
        ...metadata.annotations,
        [LAST_ALLOCATED_ANNOTATION]: new Date(atMs).toISOString(),
      },
    };
    const counters = mapEntries(status.counters, (each, key) => ({
      ...each,
      count: BigInt(entryOf(counts, key) ?? each.count),
    }));
    status = { ...status, counters };
    yield { ...server, objectMeta, status };
  }
}

export class View {
  readonly #settings: SdkSettings;
  readonly #game: Game;
  readonly #pending: PendingMetadata;
  readonly #values: GameValues;
  readonly #watchers = new Set<Watcher>();
  #current = create(GameServerSchema);
  #capacity: number;
  /** Games take any change of this for a new match, so it outlasts an unclaim. */
  #lastAllocatedMs: number | undefined;

  constructor(settings: SdkSettings, game: Game, pending: PendingMetadata, values: GameValues) {
    this.#values = values;
    this.#settings = settings;
    this.#game = game;
    this.#pending = pending;
    this.#capacity = settings.claimsPerPod;
  }

  get current(): GameServer {
    return this.#current;
  }

  get matches(): List {
    const values = isOwnClaim(this.#game.pod, 'allocated') ? [] : this.#game.listMatches().map(givenIdOf);
    return { capacity: Math.max(this.#capacity, values.length), values };
  }

  get hasUnreadJoins(): boolean {
    return [...this.#watchers].some(({ unread }) => unread.some(hasJoins));
  }

  /** Each new match or join is a change of its own, in which its metadata comes last, even if one patch has brought several. */
  publish(newMatches: readonly Match[]): void {
    const { pod } = this.#game;
    this.#capacity = placesOf(pod) ?? this.#capacity;
    if (newMatches.length > 0) this.#pending.copyFrom(pod, newMatches);
    const matches = newMatches.map((match) => ({ ...match, atMs: this.recordAllocation(match.atMs) }));
    const server = this.#build(pod);
    if (matches.length > 0) {
      const { objectMeta } = isJoined(pod) ? this.#findBeforeJoins(matches) : server;
      this.#send({ server: { ...server, objectMeta }, matches });
    }
    if (equals(GameServerSchema, server, this.#current)) return;
    this.#current = server;
    // Otherwise the last match has shown all of it.
    if (matches.length === 0 || matches.some(({ counts }) => counts)) this.#send({ server });
  }

  /** The claim's data has that of all joins merged, so the changes must not start from it. */
  #findBeforeJoins([first]: readonly Match[]): GameServer {
    if (first?.isJoin) return this.#current;
    const { pod } = this.#game;
    const { [CLAIM_DATA_ANNOTATION]: _, ...annotations } = pod.metadata.annotations ?? {};
    return this.#build({ ...pod, metadata: { ...pod.metadata, annotations } });
  }

  /** The game's own allocation counts as a match too. Returns the time that the game sees. */
  recordAllocation(atMs: number): number {
    this.#lastAllocatedMs = Math.max(atMs, (this.#lastAllocatedMs ?? 0) + 1);
    return this.#lastAllocatedMs;
  }

  /** Yields the current view and then each change, until `signal` aborts. */
  async *watch(signal: AbortSignal): AsyncGenerator<GameServer> {
    let changed = Promise.withResolvers<void>();
    const watcher: Watcher = { unread: [{ server: this.#current }], wake: () => changed.resolve() };
    const stop = (): void => {
      this.#watchers.delete(watcher);
      changed.resolve();
    };
    if (!signal.aborted) this.#watchers.add(watcher);
    signal.addEventListener('abort', stop, { once: true });
    while (!signal.aborted) {
      changed = Promise.withResolvers();
      if (watcher.unread.length > 0) yield* listServers(watcher.unread.shift()!);
      else await changed.promise;
    }
  }

  #send(change: Change): void {
    for (const { unread, wake } of this.#watchers) {
      const oldest = unread.push(change) > MAX_UNREAD ? unread.findIndex((each) => !hasJoins(each)) : -1;
      if (oldest !== -1) unread.splice(oldest, 1);
      wake();
    }
  }

  #build(pod: Pod): GameServer {
    const { state } = this.#game;
    const {
      name,
      namespace,
      uid,
      resourceVersion,
      generation = 0,
      creationTimestamp,
      deletionTimestamp,
    } = pod.metadata;
    const { labels, annotations } = viewMetadata(pod);
    const others: Record<string, string> = {
      ...pod.metadata.annotations,
      ...annotations,
      ...this.#pending.annotations,
    };
    for (const key of HIDDEN_KEYS) delete others[key];
    const lastMs = this.#lastAllocatedMs;
    const { counters, lists } = this.#values.current;
    const values = toStatus({ counters, lists: { ...lists, [this.#settings.listName]: this.matches } });
    return create(GameServerSchema, {
      objectMeta: {
        ...{ name, namespace, uid, generation: BigInt(generation) },
        resourceVersion: resourceVersion ?? this.#current.objectMeta?.resourceVersion,
        creationTimestamp: toSeconds(creationTimestamp),
        deletionTimestamp: toSeconds(deletionTimestamp),
        labels: { ...labels, ...this.#pending.labels, [FLEET_LABEL]: this.#settings.fleet },
        annotations: {
          ...others,
          ...(lastMs !== undefined && { [LAST_ALLOCATED_ANNOTATION]: new Date(lastMs).toISOString() }),
        },
      },
      spec: { health: this.#settings.health },
      status: { state, ...viewAddress(pod, this.#settings.gamePorts ?? []), ...values },
    });
  }
}
