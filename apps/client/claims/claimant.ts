/** Claims and unclaims the pods of one namespace, for the CLI and the allocator. It needs only the role `holdfast-claimant`. */
import { isClaimed } from '../../../core/claims/claim.ts';
import { comparableDataOf } from '../../../core/claims/data.ts';
import { isJoined } from '../../../core/claims/joins.ts';
import { type ClaimChange, findOpenClaim, findValuesAfter, type NewClaim } from '../../../core/claims/matches.ts';
import { BusyError, canTake, findNamedServer, type Preferences, pickPod } from '../../../core/claims/pick.ts';
import type { Values } from '../../../core/claims/values.ts';
import { UserFacingError } from '../../../core/errors.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { versionOf } from '../../../kubernetes/object-identity.ts';
import { type Intent, isAtTarget } from './intent.ts';
import { isRefusal, readPod, type SendPorts, type Sent, sendChange } from './send.ts';
import { type ReservedOn, WriteQueue, type WriteResult } from './write-queue.ts';

export interface ClaimantPorts extends SendPorts {
  /** The free and the claimed pods, from a watch or a list. They may be out of date. */
  listPods(): readonly Pod[];
  /** A consistent read of the pods that have the claim open. */
  readHolders(id: string): Promise<Pod[]>;
  random(): number;
  /** With this, a claim that one pod has refused goes to the next, unless this throws. */
  onRefusal?(error: unknown): Promise<void>;
}

interface ClaimRequest extends NewClaim, Preferences {
  /** Without it, two requests with one ID at the same time can each get a pod. */
  intent?: Intent;
  /** Of a request that joins a world, or else starts it. Without it, two replicas can each start a copy. */
  world?: Intent;
  /** Stops the request before its next write. */
  signal?: AbortSignal;
}

export interface Grant {
  pod: Pod;
  isNew: boolean;
  /** Those after the claim's own actions, if the patch that has made it was answered. */
  values?: Values;
}

export class ClaimError extends UserFacingError {
  readonly reason: 'noRoom' | 'contended' | 'otherData';

  constructor(reason: ClaimError['reason'], message: string) {
    super(message);
    this.reason = reason;
  }
}

/** Each lost attempt is another writer's success, and avoids a pod that was lost before, so few requests need ten. */
const MAX_ATTEMPTS = 100;
/** A claimant that keeps writing to one shared pod would otherwise starve the others. */
const LOSSES_BEFORE_AVOIDING = 3;
const MAX_REFUSALS = 30;
/** The kubelet needs about a second to tell a sidecar of its joins. All waits end before the allocator's deadline. */
const BUSY = { waitMs: 500, maxWaits: 14 };

/** What a request has met, by the UIDs of pods. */
interface History {
  losses: Map<string | undefined, number>;
  refusals: Map<string | undefined, unknown>;
  waits: number;
  /** Why the latest attempt has found no pod, if all that match were busy. */
  busy?: BusyError;
  /** Set once the request has tried to start its world. `pod` is a consistent read of the one that the world's Lease names. */
  start?: { pod?: Pod };
}

export class Claimant {
  readonly #ports: ClaimantPorts;
  readonly #queue = new WriteQueue((pod, change) => this.#send(pod, change));
  /** What responses have shown and `listPods` does not yet, by UID. Null if the pod is gone. */
  #newer = new Map<string | undefined, Pod | null>();
  /** Otherwise one such pod on the busiest node would fail every request. */
  readonly #refused = new WeakSet<Pod>();

  constructor(ports: ClaimantPorts) {
    this.#ports = ports;
  }

  /**
   * Returns the pod that has the claim, and claims one if there is none.
   * @throws ClaimError, OversizeError, BusyError, OutcomeUnknownError or ApiError.
   */
  async claim(given: ClaimRequest): Promise<Grant> {
    const request = { ...given, nowMs: 0 };
    const { id, intent } = request;
    for (const known of this.#listHolders(id)) {
      const pod = await readPod(this.#ports.client, known.metadata);
      if (holds(pod, request)) return { pod, isNew: false };
    }
    const history: History = { losses: new Map(), refusals: new Map(), waits: 0 };
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt += 1) {
      request.nowMs = this.#ports.nowMs();
      const result = await this.#tryPod(request, history);
      if (result === undefined) continue;
      // Another request with this ID may have taken the last place.
      const pod = result.kind === 'sent' ? result.after : intent && (await this.#finish(intent, request));
      if (holds(pod, request)) return { pod, isNew: result.kind === 'sent', values: findOwnValues(result, id) };
      intent?.recordMiss(pod);
      if (request.world && history.start) history.start.pod = await this.#readStart(request.world);
      if (result.kind === 'noPod')
        throw history.busy ?? [...history.refusals.values()].pop() ?? new ClaimError('noRoom', 'no pod is free');
      const uid = result.kind === 'sent' ? result.before.metadata.uid : undefined;
      history.losses.set(uid, (history.losses.get(uid) ?? 0) + 1);
    }
    throw new ClaimError('contended', `each of ${MAX_ATTEMPTS} pods was taken or changed first`);
  }

  /** Ends the claim, and returns the names of the pods that had it. @throws as `claim` does. */
  async unclaim(id: string, signal?: AbortSignal, intent?: Intent): Promise<string[]> {
    const names = new Set<string>();
    const unclaimAll = async (holders: readonly Pod[]): Promise<boolean> => {
      for (const { metadata } of holders) names.add(metadata.name);
      return (await Promise.all(holders.map((pod) => this.#unclaimPod(pod, id, signal)))).includes(true);
    };
    // The claim may be newer than the cache.
    if (!(await unclaimAll(this.#listHolders(id)))) await unclaimAll(await this.#readHolders(id, intent));
    return [...names];
  }

  listPods(): Pod[] {
    const newer = new Map<string | undefined, Pod | null>();
    const pods: Pod[] = [];
    for (const listed of this.#ports.listPods()) {
      const pod = this.#latest(listed);
      if (pod !== listed) newer.set(listed.metadata.uid, pod ?? null);
      if (pod !== undefined) pods.push(pod);
    }
    this.#newer = newer;
    return pods;
  }

  #listHolders(id: string): Pod[] {
    return this.listPods().filter((pod) => findOpenClaim(pod, id));
  }

  /** A join has no label, so only its Lease leads to it. */
  async #readHolders(id: string, intent: Intent | undefined): Promise<Pod[]> {
    const [holders, target] = await Promise.all([this.#ports.readHolders(id), intent?.read()]);
    if (target === undefined || holders.some(({ metadata }) => metadata.uid === target.uid)) return holders;
    const pod = await readPod(this.#ports.client, target);
    return pod && findOpenClaim(pod, id) ? [...holders, pod] : holders;
  }

  async #readStart(world: Intent): Promise<Pod | undefined> {
    const target = await world.read();
    const pod = target && (await readPod(this.#ports.client, target));
    world.recordMiss(pod);
    return pod;
  }

  /** While another request may still start the world on a pod, this one competes for that pod, and the loser joins. */
  #listChoices(request: ClaimRequest, { losses, refusals, start }: History): Pod[] {
    let pods = this.listPods();
    const isBound = (pod: Pod): boolean => request.intent?.binds(pod) === true && !refusals.has(pod.metadata.uid);
    const bound = losses.size === 0 ? undefined : pods.find(isBound);
    // To go elsewhere, it would have to end the epoch, and with it the Leases of all that wait for this pod.
    if (bound !== undefined && canTake(request, request, bound, []))
      return [this.#queue.versionInFlight(bound) ?? bound];
    const read = start?.pod;
    if (read !== undefined) {
      const listed = pods.find(({ metadata }) => metadata.uid === read.metadata.uid);
      const latest = listed !== undefined && versionOf(listed) > versionOf(read) ? listed : this.#latest(read);
      // A patch in flight for an older version would hide the world.
      if (latest !== undefined && findNamedServer(request, [latest])) return [latest];
      const isBinding = latest !== undefined && request.world?.isAt(latest);
      pods = [...pods.filter((pod) => pod !== listed && (!isBinding || isClaimed(pod))), ...(latest ? [latest] : [])];
    }
    if (refusals.size > 0) pods = pods.filter(({ metadata }) => !refusals.has(metadata.uid));
    return pods.map((pod) => this.#queue.versionInFlight(pod) ?? pod);
  }

  #latest(pod: Pod): Pod | undefined {
    const other = this.#newer.get(pod.metadata.uid);
    if (other === null) return undefined;
    return other !== undefined && versionOf(other) > versionOf(pod) ? other : pod;
  }

  /** Undefined if it should be repeated: the pod has refused the claim, or all were busy. */
  async #tryPod(request: ClaimRequest, history: History): Promise<WriteResult | undefined> {
    const { id, data, actions, intent, world, signal } = request;
    const { losses, refusals } = history;
    const claim = { id, data, actions };
    let chosen: Pod | undefined;
    const choose = (reservedOn: ReservedOn): Pod | undefined => {
      signal?.throwIfAborted();
      chosen = pickPod({
        ...request,
        claim,
        pods: this.#listChoices(request, history),
        reservedOn,
        isAvoided: (pod) => this.#refused.has(pod) || (losses.get(pod.metadata.uid) ?? 0) >= LOSSES_BEFORE_AVOIDING,
        random: this.#ports.random(),
      });
      return chosen;
    };
    const prepare = async (pod: Pod): Promise<boolean> => {
      // Another request with this ID may have joined within the epoch.
      if (intent !== undefined && findOpenClaim(pod, id)) return false;
      if (world !== undefined && !isClaimed(pod)) {
        history.start ??= {};
        if (!world.isAt(pod) && !(await world.moveTo(pod))) return false;
      }
      return intent === undefined || (await intent.moveTo(pod));
    };
    const fits = (pod: Pod, earlier: readonly NewClaim[]): boolean =>
      !earlier.some((other) => other.id === id) && canTake(request, claim, pod, earlier);
    try {
      return await this.#queue.add({ choose, change: { claim }, fits, prepare });
    } catch (error) {
      if (error instanceof BusyError) {
        if (++history.waits <= BUSY.maxWaits) return void (await this.#ports.sleep(BUSY.waitMs));
        history.busy = error;
        return { kind: 'noPod' };
      }
      const { onRefusal } = this.#ports;
      if (!isRefusal(error) || onRefusal === undefined || refusals.size === MAX_REFUSALS) throw error;
      await onRefusal(error);
      refusals.set(chosen?.metadata.uid, error);
      return undefined;
    }
  }

  /** Returns true if it is this request that has ended the claim. */
  async #unclaimPod(holder: Pod, id: string, signal: AbortSignal | undefined): Promise<boolean> {
    let pod = holder;
    const choose = (): Pod | undefined => {
      signal?.throwIfAborted();
      const latest = this.#latest(pod);
      return latest && findOpenClaim(latest, id) && latest;
    };
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt += 1) {
      const result = await this.#queue.add({ choose, change: { unclaim: id } });
      if (result.kind !== 'sent' || result.after === undefined) return false;
      if (result.isConfirmed) return true;
      pod = result.after;
    }
    throw new ClaimError('contended', `pod/${holder.metadata.name} was changed first, ${MAX_ATTEMPTS} times`);
  }

  /** Completes the attempt that the Lease records, whoever began it, or makes sure that nobody can. Returns its pod. */
  async #finish(intent: Intent, request: ClaimRequest): Promise<Pod | undefined> {
    const { id, data, actions, signal } = request;
    const target = await intent.read();
    if (target === undefined) return undefined;
    for (let pod = await readPod(this.#ports.client, target), attempt = 0; attempt < MAX_ATTEMPTS; attempt += 1) {
      if (pod === undefined || !isAtTarget(pod, target) || findOpenClaim(pod, id)) return pod;
      signal?.throwIfAborted();
      if (pod.metadata.resourceVersion === target.resourceVersion || canTake(request, request, pod, []))
        return (await this.#send(pod, { claims: [{ id, data, actions }], unclaims: [] })).after;
      pod = await this.#endEpoch(pod, id);
    }
    throw new ClaimError('contended', `pod/${target.name} was changed first, ${MAX_ATTEMPTS} times`);
  }

  /** Unclaims an ID that the pod lacks, unless the pod has changed. Requests that have lost the last seats share that patch. */
  async #endEpoch(pod: Pod, id: string): Promise<Pod | undefined> {
    const choose = (): Pod | undefined => (this.#latest(pod) === pod ? pod : undefined);
    const result = await this.#queue.add({ choose, change: { unclaim: id } });
    return result.kind === 'sent' ? result.after : this.#latest(pod);
  }

  async #send(pod: Pod, change: ClaimChange): Promise<Sent> {
    try {
      const sent = await sendChange(this.#ports, pod, change);
      this.#newer.set(pod.metadata.uid, (sent.after && this.#latest(sent.after)) ?? null);
      return sent;
    } catch (error) {
      if (isRefusal(error)) this.#refused.add(pod);
      throw error;
    }
  }
}

function findOwnValues(result: WriteResult, id: string): Values | undefined {
  if (result.kind !== 'sent' || !result.isConfirmed) return undefined;
  const { before, claims } = result;
  return findValuesAfter(before, claims.slice(0, claims.findIndex((claim) => claim.id === id) + 1));
}

/** Without the error, a claimant that reuses an ID would send its players to a server that is set up for another match. */
function holds(pod: Pod | undefined, request: NewClaim): pod is Pod {
  const claim = pod && findOpenClaim(pod, request.id);
  if (pod === undefined || claim === undefined) return false;
  const data = comparableDataOf(request);
  // Joins have merged their data, so no request's own is left to compare with.
  if (data === undefined || isJoined(pod) || data === comparableDataOf(claim)) return true;
  throw new ClaimError('otherData', `pod/${pod.metadata.name} already has this claim, with other data. Use another ID`);
}
