/** The requests of Agones' integration patterns, and a replica that serves them as apps/allocator/service.ts does. */
import { fromJson, type JsonObject } from '@bufbuild/protobuf';
import { AllocationRequestSchema } from '../../../../apps/allocator/generated/allocation_pb.ts';
import { type Allocation, readAllocation } from '../../../../apps/allocator/request.ts';
import { buildResponse } from '../../../../apps/allocator/response.ts';
import { AllocatorProcess } from '../replica.ts';
import { TICKET } from './choices.ts';
import type { JoinChecker } from './invariants.ts';
import { LOCK } from './pods.ts';

export interface Request {
  /** Its ID, the value that it adds to the list, and the key of an annotation by which the game learns of it. */
  name: string;
  hasId: boolean;
  seats?: number;
  isPlayer?: boolean;
  locks?: boolean;
  world?: string;
  hasTicket?: boolean;
}

function toJson({ name, seats, isPlayer, locks, world, hasTicket }: Request): JsonObject {
  const labels = (lock: string) => ({ ...(locks && { [LOCK]: lock }), ...(world && { world }) });
  const room = {
    ...(seats && { counters: { seats: { minAvailable: seats } } }),
    ...(isPlayer && { lists: { players: { minAvailable: 1 } } }),
  };
  const joins = (seats ?? isPlayer ?? locks ?? world) !== undefined;
  return {
    gameServerSelectors: joins ? [{ gameServerState: 'ALLOCATED', matchLabels: labels('true'), ...room }, room] : [],
    metadata: { labels: labels('false'), annotations: { [name]: hasTicket ? TICKET : '', request: name } },
    ...(seats && { counters: { seats: { action: 'Increment', amount: seats } } }),
    ...(isPlayer && { lists: { players: { addValues: [name] } } }),
  };
}

export function readRequest(request: Request): Allocation {
  const message = fromJson(AllocationRequestSchema, toJson(request));
  return readAllocation(message, request.hasId ? request.name : undefined, { idKey: '', listName: 'matches' });
}

export class JoinReplica extends AllocatorProcess<JoinChecker> {
  /** Returns "granted", or why not. */
  allocate(request: Request, abortsAfterMs = 0): Promise<string> {
    const { checker } = this.world;
    const allocation = readRequest(request);
    const intent = allocation.givenId === undefined ? undefined : this.openIntent(allocation.id);
    const world = allocation.worldLabels && this.openIntent(allocation.worldLabels);
    const checkGrant = checker.beginRequest(allocation.id, request);
    return this.serve('allocate', abortsAfterMs, async (signal) => {
      const grant = await this.claimant.claim({ ...allocation, intent, world, signal });
      checkGrant(buildResponse(grant, allocation, 'matches'));
    });
  }

  async release(id: string): Promise<void> {
    const end = this.world.checker.beginRelease(id);
    const outcome = await this.serve('release', 0, (signal) => this.claimant.unclaim(id, signal, this.openIntent(id)));
    end(outcome === 'granted');
  }
}
