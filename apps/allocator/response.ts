/** Describes a claimed pod as Agones' protocol does. */
import { create } from '@bufbuild/protobuf';
import { LAST_ALLOCATED_ANNOTATION, viewAddress, viewMetadata } from '../../core/claims/agones-view.ts';
import { findLogEntry } from '../../core/claims/allocation-log.ts';
import { isShared } from '../../core/claims/claim.ts';
import { givenIdOf } from '../../core/claims/data.ts';
import { isJoined } from '../../core/claims/joins.ts';
import { findOpenClaim, listClaims, placesOf } from '../../core/claims/matches.ts';
import { readValues, withCounts } from '../../core/claims/values.ts';
import { CLAIM_LABEL } from '../../crds/api.ts';
import { toStatus } from '../agones-protocol/values.ts';
import type { Grant } from '../client/claims/claimant.ts';
import { type AllocationResponse, AllocationResponseSchema } from './generated/allocation_pb.ts';
import type { Allocation } from './request.ts';

/** The pod may have had later allocations, so this request's own metadata and counts go on top of the pod's. */
export function buildResponse(
  { pod, values: own }: Grant,
  allocation: Allocation,
  listName: string,
): AllocationResponse {
  const { id, givenId = id } = allocation;
  const entry = findLogEntry(pod, id);
  const { labels, annotations } = viewMetadata(pod, [isJoined(pod) ? allocation : (findOpenClaim(pod, id) ?? { id })]);
  if (entry !== undefined) annotations[LAST_ALLOCATED_ANNOTATION] = new Date(entry.atMs).toISOString();
  const values = listClaims(pod).map((claim) => (claim.id === id ? givenId : givenIdOf(claim)));
  const { counters, lists } = toStatus(own ?? withCounts(readValues(pod), entry?.counts));
  const matches = isShared(pod) && { [listName]: { values, capacity: BigInt(placesOf(pod) ?? values.length) } };
  return create(AllocationResponseSchema, {
    gameServerName: pod.metadata.name,
    nodeName: pod.spec.nodeName,
    source: 'local',
    metadata: { labels: { ...labels, [CLAIM_LABEL]: id }, annotations: { ...annotations } },
    ...viewAddress(pod),
    counters,
    lists: { ...lists, ...matches },
  });
}
