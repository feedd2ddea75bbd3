/** The allocator's two calls, whichever protocol has carried them. */
import { create } from '@bufbuild/protobuf';
import { Code, ConnectError } from '@connectrpc/connect';
import type { Logger } from 'pino';
import { countRoom } from '../../core/claims/matches.ts';
import { findNamedServer, type Preferences } from '../../core/claims/pick.ts';
import { formatErrorLine } from '../../core/errors.ts';
import { startDeadline } from '../../kubernetes/deadline.ts';
import { toClaimId } from '../agones-protocol/ids.ts';
import { invalid } from '../agones-protocol/refusals.ts';
import { ClaimError } from '../client/claims/claimant.ts';
import type { Access } from './access.ts';
import type { ProtocolConfig } from './config.ts';
import { toConnectError } from './errors.ts';
import type { AllocationRequest, AllocationResponse } from './generated/allocation_pb.ts';
import { type ReleaseRequest, type ReleaseResponse, ReleaseResponseSchema } from './generated/claims_pb.ts';
import type { AllocatorMetrics, Method } from './metrics.ts';
import type { Namespaces, ServedNamespace } from './namespaces.ts';
import { readAllocation } from './request.ts';
import { buildResponse } from './response.ts';
import { requireDeclared } from './values.ts';

export const MAX_OPEN_REQUESTS = 1_000;
export const MAX_REQUEST_MS = 10_000;

export interface Call {
  access: Access;
  idempotencyKey: string | undefined;
  /** Aborts when the caller has gone, or its own deadline has passed. */
  signal: AbortSignal;
}

export interface ServicePorts {
  namespaces: Pick<Namespaces, 'get'>;
  metrics: Pick<AllocatorMetrics, 'countRequest' | 'setOpenRequests'>;
  log: Logger;
}

/** The caller's own mistakes, and an empty buffer, show only in the metrics. */
const LOGGED_CODES = [Code.Internal, Code.FailedPrecondition, Code.Aborted];

/** Each method throws only ConnectError. */
export class AllocatorService {
  readonly #ports: ServicePorts;
  readonly #config: ProtocolConfig;
  #open = 0;

  constructor(ports: ServicePorts, config: ProtocolConfig) {
    this.#ports = ports;
    this.#config = config;
  }

  allocate(request: AllocationRequest, call: Call): Promise<AllocationResponse> {
    return this.#serve('allocate', request.namespace, call, async (namespace, signal) => {
      const allocation = readAllocation(request, call.idempotencyKey, this.#config);
      const intent = allocation.givenId === undefined ? undefined : namespace.openIntent(allocation.id);
      const world = allocation.worldLabels && namespace.openIntent(allocation.worldLabels);
      if (allocation.actions !== undefined) requireDeclared(allocation, namespace.claimant.listPods());
      try {
        const grant = await namespace.claimant.claim({ ...allocation, intent, world, signal });
        return buildResponse(grant, allocation, this.#config.listName);
      } catch (error) {
        throw error instanceof ClaimError && error.reason === 'noRoom' ? explainNoRoom(namespace, allocation) : error;
      }
    });
  }

  /** Refuses what `allocate` would refuse before it looks for a server. */
  validate(request: AllocationRequest, call: Call): void {
    this.#ports.namespaces.get(request.namespace, call.access);
    readAllocation(request, call.idempotencyKey, this.#config);
  }

  release(request: ReleaseRequest, call: Call): Promise<ReleaseResponse> {
    return this.#serve('release', request.namespace, call, async ({ claimant, openIntent }, signal) => {
      if (request.id === '') throw invalid('id', 'is required');
      const id = toClaimId(request.id);
      return create(ReleaseResponseSchema, { gameServerNames: await claimant.unclaim(id, signal, openIntent(id)) });
    });
  }

  async #serve<T>(
    method: Method,
    name: string,
    call: Call,
    work: (namespace: ServedNamespace, signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const { namespaces, metrics, log } = this.#ports;
    const startedMs = performance.now();
    let namespace: ServedNamespace | undefined;
    let code: Code | undefined;
    try {
      const served = namespaces.get(name, call.access);
      namespace = served;
      return await this.#limit(call.signal, (signal) => work(served, signal));
    } catch (cause) {
      const error = toConnectError(cause);
      code = error.code;
      if (LOGGED_CODES.includes(code))
        log.warn({ method, namespace: namespace?.name, problem: error.rawMessage }, 'a request has failed');
      throw error;
    } finally {
      metrics.countRequest({
        method,
        namespace: namespace?.name,
        code,
        seconds: (performance.now() - startedMs) / 1000,
      });
    }
  }

  /** A request counts as open until its writes have ended, which may be long after its answer. */
  async #limit<T>(caller: AbortSignal, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    if (this.#open >= MAX_OPEN_REQUESTS)
      throw new ConnectError(`${MAX_OPEN_REQUESTS} requests are already waiting. Try again later`, Code.Unavailable);
    const deadline = startDeadline(MAX_REQUEST_MS, caller);
    const late = Promise.withResolvers<never>();
    const toLateError = (): ConnectError =>
      deadline.ended() === 'expired'
        ? new ConnectError(
            `No result within ${MAX_REQUEST_MS / 1000} s. Repeat the request with the same ID`,
            Code.DeadlineExceeded,
          )
        : ConnectError.from(caller.reason, Code.Canceled);
    deadline.signal.addEventListener('abort', () => late.reject(toLateError()));
    this.#count(1);
    try {
      return await Promise.race([late.promise, work(deadline.signal).finally(() => this.#count(-1))]);
    } catch (error) {
      throw deadline.signal.aborted ? toLateError() : error;
    } finally {
      deadline.release();
    }
  }

  #count(change: number): void {
    this.#open += change;
    this.#ports.metrics.setOpenRequests(this.#open);
  }
}

/** A matchmaker may send its players elsewhere if nothing is free, so a cache that has stopped must not say that. */
function explainNoRoom({ name, store, watch, claimant }: ServedNamespace, request: Preferences): ConnectError {
  if (!store.isWatching()) {
    const why = watch.error === undefined ? '' : `: ${formatErrorLine(watch.error)}`;
    return new ConnectError(`The pods of namespace ${name} cannot be watched${why}`, Code.Unavailable);
  }
  const world = findNamedServer(request, claimant.listPods())?.metadata.name;
  if (world !== undefined)
    return new ConnectError(`Server ${world} runs this world, and is full or closed`, Code.ResourceExhausted);
  const others = claimant.listPods().filter((pod) => countRoom(pod) > 0).length;
  const problem = others === 0 ? 'No server is free' : 'No free server matches the request';
  return new ConnectError(`${problem} in namespace ${name}`, Code.ResourceExhausted);
}
