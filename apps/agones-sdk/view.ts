/** The GameServer that a game reads and watches. It is kept in memory, so no read waits for the API server. */
import { create, equals } from '@bufbuild/protobuf';
import { FLEET_LABEL, LAST_ALLOCATED_ANNOTATION, viewAddress, viewMetadata } from '../../core/claims/agones-view.ts';
import { isOwnClaim } from '../../core/claims/claim.ts';
import { givenIdOf } from '../../core/claims/data.ts';
import { placesOf, type StoredClaim } from '../../core/claims/matches.ts';
import type { List } from '../../core/claims/values.ts';
import type { SdkSettings } from '../../core/pods/agones-sdk.ts';
import { VALUES_ANNOTATION } from '../../crds/api.ts';
import { toStatus } from '../agones-protocol/values.ts';
import type { Game } from './game.ts';
import { type GameServer, GameServerSchema } from './generated/sdk_pb.ts';
import type { PendingMetadata } from './metadata.ts';
import type { GameValues } from './values.ts';

/** A game that does not read its watch loses the oldest changes, instead of the sidecar's memory. */
const MAX_UNREAD = 256;

const toSeconds = (time: string | undefined): bigint => BigInt(Math.floor(Date.parse(time ?? '') / 1000) || 0);

export class View {
  readonly #settings: SdkSettings;
  readonly #game: Game;
  readonly #pending: PendingMetadata;
  readonly #values: GameValues;
  readonly #watchers = new Set<(server: GameServer) => void>();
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

  /** Each new match is a change of its own, in which its metadata comes last, even if one patch has brought several. */
  publish(newMatches: readonly StoredClaim[]): void {
    this.#capacity = placesOf(this.#game.pod) ?? this.#capacity;
    for (const match of newMatches) {
      this.recordAllocation(match.atMs);
      this.#pending.copyFrom(this.#game.pod, match);
      this.#show(this.#build([match]));
    }
    if (newMatches.length === 0) this.#show(this.#build([]));
  }

  /** The game's own allocation counts as a match too. */
  recordAllocation(atMs: number): void {
    this.#lastAllocatedMs = Math.max(atMs, (this.#lastAllocatedMs ?? 0) + 1);
  }

  /** Yields the current view and then each change, until `signal` aborts. */
  async *watch(signal: AbortSignal): AsyncGenerator<GameServer> {
    const unread = [this.#current];
    let changed = Promise.withResolvers<void>();
    const add = (server: GameServer): void => {
      if (unread.push(server) > MAX_UNREAD) unread.shift();
      changed.resolve();
    };
    const stop = (): void => {
      this.#watchers.delete(add);
      changed.resolve();
    };
    if (!signal.aborted) this.#watchers.add(add);
    signal.addEventListener('abort', stop, { once: true });
    while (!signal.aborted) {
      changed = Promise.withResolvers();
      if (unread.length > 0) yield unread.shift()!;
      else await changed.promise;
    }
  }

  #show(server: GameServer): void {
    if (equals(GameServerSchema, server, this.#current)) return;
    this.#current = server;
    for (const add of this.#watchers) add(server);
  }

  #build(latest: readonly StoredClaim[]): GameServer {
    const { pod, state } = this.#game;
    const {
      name,
      namespace,
      uid,
      resourceVersion,
      generation = 0,
      creationTimestamp,
      deletionTimestamp,
    } = pod.metadata;
    const { labels, annotations } = viewMetadata(pod, latest);
    const {
      [LAST_ALLOCATED_ANNOTATION]: _,
      [VALUES_ANNOTATION]: __,
      ...others
    } = {
      ...pod.metadata.annotations,
      ...annotations,
      ...this.#pending.annotations,
    };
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
