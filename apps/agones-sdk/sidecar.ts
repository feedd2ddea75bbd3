/** The SDK's calls, whichever protocol has carried them, and the loop that writes them to the pod. */
import { Code, ConnectError } from '@connectrpc/connect';
import { buildShownPatch, listUnshownJoins } from '../../core/claims/allocation-log.ts';
import { isJoined } from '../../core/claims/joins.ts';
import { listClaims } from '../../core/claims/matches.ts';
import type { Values } from '../../core/claims/values.ts';
import { formatErrorLine } from '../../core/errors.ts';
import type { SdkSettings } from '../../core/pods/agones-sdk.ts';
import { CONNECTED_ANNOTATION, hasConnected, READS_JOINS } from '../../core/pods/cut-off-sidecar.ts';
import { awaitsAddress, getHostPorts, readAddress } from '../../core/pods/host-ports.ts';
import { preconditions } from '../../core/pods/in-place/patches.ts';
import { canonicalJson } from '../../core/util/canonical-json.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { toClaimId } from '../agones-protocol/ids.ts';
import { invalid, quote, unsupported } from '../agones-protocol/refusals.ts';
import { Game, type Match } from './game.ts';
import type { GameServer } from './generated/sdk_pb.ts';
import type { Counter, CounterUpdate, List } from './generated/values_pb.ts';
import { HealthCheck } from './health.ts';
import { PendingMetadata } from './metadata.ts';
import type { PatchOwnPod } from './own-pod.ts';
import { GameValues, getCounter, getList, toCounter, toList } from './values.ts';
import { View } from './view.ts';

interface SidecarPorts {
  patch: PatchOwnPod;
  nowMs(): number;
  log(message: string, fields?: object): void;
}

export const TICK_MS = 100;
const READ_TICKS = 10;
/** Each patch makes the claims that are under way conflict, and a game may set a label in every frame. */
const METADATA_TICKS = 5;
const RETRY_MS = { first: 200, max: 5_000 };
const FIRST_PATCH = { metadata: { annotations: { [CONNECTED_ANNOTATION]: READS_JOINS } } };
const MAX_RESERVE_SECONDS = 2n ** 31n;

const formatFields = ({ metadata: { labels = {}, annotations = {} } }: Pod): string =>
  canonicalJson([labels, annotations]);

export class Sidecar {
  readonly #ports: SidecarPorts;
  readonly #listName: string;
  readonly #hasPortOnNode: boolean;
  readonly #game: Game;
  readonly #metadata = new PendingMetadata();
  readonly #values: GameValues;
  readonly #health: HealthCheck;
  readonly #view: View;
  /** A game must take no players on a claim that nobody else may ever learn of. */
  readonly #connected = Promise.withResolvers<void>();
  #hasStarted = false;
  #needsRead = true;
  #ticks = 0;
  #metadataWrittenAtTick = -METADATA_TICKS;
  #isSyncing = false;
  #isViewStale = false;
  #retry = { afterTicks: 0, delayMs: 0 };
  /** The time of the latest claim that the pod is known to have had. */
  #latestClaimMs = 0;

  /** `pod` is from the downward API. */
  constructor(settings: SdkSettings, pod: Pod, ports: SidecarPorts) {
    this.#ports = ports;
    this.#listName = settings.listName;
    this.#hasPortOnNode = settings.gamePorts?.some(({ isOnNode }) => isOnNode) === true;
    this.#game = new Game(pod);
    this.#health = new HealthCheck(settings.health, this.#game);
    this.#values = new GameValues(pod, ports.nowMs());
    this.#view = new View(settings, this.#game, this.#metadata, this.#values);
    this.#publish(this.#game.takeNewMatches());
  }

  /** A game reads its address as it starts. That needs no API server, which a mesh may hide until the game runs. */
  get isStarted(): boolean {
    const { pod } = this.#game;
    const hasHostPorts = this.#hasPortOnNode || Object.keys(getHostPorts(pod)).length > 0;
    // A running game stays started if its Service loses the address.
    this.#hasStarted ||=
      !awaitsAddress(pod) && (hasHostPorts ? readAddress(pod) : pod.status?.podIPs?.[0]) !== undefined;
    return this.#hasStarted;
  }

  /** A game whose sidecar has never written would never be released or retired. */
  get isServing(): boolean {
    return hasConnected(this.#game.pod) && this.#game.isServing && this.#health.isProven;
  }

  log(message: string, fields: object): void {
    this.#ports.log(message, fields);
  }

  ready(): void {
    this.#change(() => this.#game.ready());
  }

  async allocate(): Promise<void> {
    this.#change(() => {
      if (this.#game.state !== 'Allocated') this.#view.recordAllocation(this.#ports.nowMs());
      this.#game.claim('allocated');
    });
    await this.#connected.promise;
  }

  /** 0 stands for no limit. */
  async reserve(seconds: bigint): Promise<void> {
    if (seconds < 0n || seconds > MAX_RESERVE_SECONDS)
      throw invalid('seconds', `must be between 0 and ${MAX_RESERVE_SECONDS}`);
    const untilMs = seconds === 0n ? undefined : this.#ports.nowMs() + 1000 * Number(seconds);
    this.#change(() => this.#game.claim('reserved', untilMs));
    await this.#connected.promise;
  }

  shutdown(): void {
    this.#change(() => this.#game.stop('shutdown', this.#ports.nowMs()));
  }

  ping(): void {
    this.#health.recordPing(this.#ports.nowMs());
  }

  set(field: 'labels' | 'annotations', key: string, value: string): void {
    this.#change(() => this.#metadata.set(this.#game.pod, field, key, value));
  }

  get(): GameServer {
    if (this.#isViewStale) this.#publish();
    return this.#view.current;
  }

  watch(signal: AbortSignal): AsyncIterable<GameServer> {
    if (this.#isViewStale) this.#publish();
    return this.#view.watch(signal);
  }

  getCounter(name: string): Counter {
    return toCounter(name, getCounter(this.#values.current, name));
  }

  async updateCounter(update: CounterUpdate): Promise<Counter> {
    const values = await this.#changeValues(this.#values.updateCounter(update));
    return toCounter(update.name, getCounter(values, update.name));
  }

  getList(name: string): List {
    return toList(name, name === this.#listName ? this.#view.matches : getList(this.#values.current, name));
  }

  /** `fields` are those of `list` to take. */
  updateList(list: List, fields: readonly string[]): Promise<List> {
    return this.#changeList(list.name, () => this.#values.updateList(list, fields));
  }

  addListValue(name: string, value: string): Promise<List> {
    return this.#changeList(name, () => this.#values.addListValue(name, value));
  }

  async removeListValue(name: string, value: string): Promise<List> {
    if (name !== this.#listName) return await this.#changeList(name, () => this.#values.removeListValue(name, value));
    this.#change(() => {
      if (isJoined(this.#game.pod) && this.#view.matches.values.map(toClaimId).includes(toClaimId(value)))
        throw new ConnectError(
          'value: others have joined this match. Call Ready once all have left',
          Code.FailedPrecondition,
        );
      if (!this.#game.endMatch(toClaimId(value)))
        throw new ConnectError(`value: this server has no match ${quote(value)}`, Code.NotFound);
    });
    return this.getList(name);
  }

  async #changeList(name: string, apply: () => Promise<Values>): Promise<List> {
    if (name === this.#listName)
      throw unsupported(
        `Changing the list ${quote(name)}`,
        "it shows this server's claims. Rename it with allocator.listName",
      );
    return toList(name, getList(await this.#changeValues(apply()), name));
  }

  /** A game may do this in every frame, and each change of the watch has all lists. So a later tick publishes it. */
  #changeValues(call: Promise<Values>): Promise<Values> {
    this.#isViewStale = true;
    if (this.#values.isAwaited) void this.#sync();
    return call;
  }

  /** Must be called every `TICK_MS`, with the downward API's pod if that has changed. */
  tick(files: Pod | undefined): void {
    const [state, nowMs] = [this.#game.state, this.#ports.nowMs()];
    if (files !== undefined) this.#observeFiles(files);
    const health = this.#health.tick(TICK_MS, nowMs);
    if (health === 'unhealthy') this.#game.stop('unhealthy', nowMs);
    this.#needsRead ||= health === 'needsRead';
    this.#game.advance(nowMs);
    if (this.#game.state !== state || (this.#isViewStale && this.#ticks % METADATA_TICKS === 0)) this.#publish();
    this.#retry.afterTicks -= 1;
    this.#ticks += 1;
    // A read may bring the address sooner than the files.
    if (!this.isStarted && this.#ticks % READ_TICKS === 0) this.#needsRead = true;
    void this.#sync();
  }

  #change(apply: () => void): void {
    apply();
    this.#publish();
    void this.#sync();
  }

  /**
   * The files have no version, and may be older than a response. So they only prompt a read, unless they have a newer claim
   * or the address is missing: a game must start and learn of its match even if the API server is slow, or out of the sidecar's reach.
   */
  #observeFiles({ metadata }: Pod): void {
    const { pod } = this.#game;
    const next = { ...pod, metadata: { ...pod.metadata, ...metadata, resourceVersion: undefined } };
    if (formatFields(next) === formatFields(pod)) return;
    this.#needsRead = true;
    if (!this.isStarted || listClaims(next).some(({ atMs }) => atMs > this.#latestClaimMs)) this.#observe(next);
  }

  #observe(pod: Pod): void {
    this.#values.observe(pod);
    this.#game.observe(pod);
    this.#publish(this.#game.takeNewMatches());
  }

  #publish(newMatches: readonly Match[] = []): void {
    const before = this.#view.current.status?.state;
    this.#latestClaimMs = Math.max(this.#latestClaimMs, ...listClaims(this.#game.pod).map(({ atMs }) => atMs));
    this.#view.publish(newMatches);
    this.#isViewStale = false;
    if (hasConnected(this.#game.pod)) this.#connected.resolve();
    if (this.#game.state !== before) this.#ports.log('the state has changed', { state: this.#game.state });
  }

  /** One request at a time. A failure is retried for as long as the pod lives. */
  async #sync(): Promise<void> {
    if (this.#isSyncing || this.#retry.afterTicks > 0) return;
    this.#isSyncing = true;
    try {
      if (this.#needsRead) await this.#send(hasConnected(this.#game.pod) ? {} : FIRST_PATCH);
      // A matchmaker may select by a label that the game sets before Ready. But a refused label must not hold up an unclaim.
      try {
        await this.#write(this.#health.planPatch());
        const wasStateDue = this.#isStateDue;
        await this.#writeMetadata();
        // The game may have set a value and called Ready during that request.
        if (!wasStateDue && this.#isStateDue) await this.#writeMetadata();
      } finally {
        await this.#write(this.#game.planPatch(this.#ports.nowMs()));
      }
      this.#retry.delayMs = 0;
    } catch (error) {
      this.#values.refuseWaiting(formatErrorLine(error));
      this.#isViewStale = true;
      this.#needsRead = true;
      const delayMs = Math.min(RETRY_MS.max, this.#retry.delayMs * 2 || RETRY_MS.first);
      this.#retry = { delayMs, afterTicks: delayMs / TICK_MS };
      this.#ports.log('cannot patch this pod; retrying', { problem: formatErrorLine(error) });
    } finally {
      this.#isSyncing = false;
    }
  }

  get #isStateDue(): boolean {
    return this.#game.planPatch(this.#ports.nowMs()) !== undefined;
  }

  /** One patch has the labels and the values, so that no allocation sees only a part of what the game has done. */
  async #writeMetadata(): Promise<void> {
    const { pod } = this.#game;
    // While a watch has joins to read, they stay in the log, whose limit then holds further ones back.
    const hasShown = !this.#view.hasUnreadJoins && listUnshownJoins(pod).length > 0;
    const isWritten = this.#metadata.isWrittenTo(pod) && this.#values.isWritten && !hasShown;
    if (isWritten || pod.metadata.resourceVersion === undefined) return;
    // Even for a call that waits, or a game that keeps counting would let no join through.
    const pauseTicks = this.#values.isAwaited ? 1 : METADATA_TICKS;
    if (this.#ticks < this.#metadataWrittenAtTick + pauseTicks && !this.#isStateDue) return;
    const { labels, annotations } = this.#metadata.planWrite(pod);
    Object.assign(annotations, this.#values.planWrite(pod), hasShown && buildShownPatch(pod));
    // The precondition also keeps a late patch from restoring an old value.
    await this.#send({ metadata: { ...preconditions(pod), labels, annotations } });
    // After a conflict, a wait would only let the next join come first again.
    if (!this.#needsRead) this.#metadataWrittenAtTick = this.#ticks;
  }

  /** Without a version, as from the files, the patch would have no precondition. */
  async #write(body: object | undefined): Promise<void> {
    if (body !== undefined && this.#game.pod.metadata.resourceVersion !== undefined) await this.#send(body);
  }

  async #send(body: object): Promise<void> {
    const known = this.#game.pod;
    this.#needsRead = false;
    const pod = await this.#ports.patch(body);
    // Files that were taken meanwhile may be newer than the response.
    if (pod === undefined || this.#game.pod !== known) {
      this.#needsRead = true;
      return;
    }
    this.#metadata.observe(pod);
    // The kubelet may not have reported the pod's IPs yet.
    this.#observe(pod.status?.podIPs ? pod : { ...pod, status: known.status });
  }
}
