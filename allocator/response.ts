/** Describes a claimed pod as Agones' protocol does. */
import { create } from '@bufbuild/protobuf';
import { addressOf } from '../client/claims/describe.ts';
import { viewMetadata } from '../core/claims/agones-view.ts';
import { isShared } from '../core/claims/claim.ts';
import { findOpenClaim, listClaims, placesOf } from '../core/claims/matches.ts';
import { fieldsOf } from '../core/util/plain-json.ts';
import { CLAIM_LABEL } from '../crds/api.ts';
import type { Pod } from '../crds/kubernetes.ts';
import { type AllocationResponse, AllocationResponseSchema } from './generated/allocation_pb.ts';
import type { Allocation } from './request.ts';

const ADDRESS_ORDER = ['ExternalDNS', 'ExternalIP', 'InternalDNS', 'InternalIP', 'PodIP'];

export function buildResponse(pod: Pod, { id, givenId = id }: Allocation, listName: string): AllocationResponse {
  const address = addressOf(pod);
  // Whoever may edit the pod can change its annotation.
  const addresses = address.addresses
    .map(fieldsOf)
    .map((each) => ({ type: String(each.type), address: String(each.address) }));
  const ports = Object.entries(address.ports).filter(([, port]) => Number.isInteger(port));
  const { labels, annotations } = viewMetadata(pod, [findOpenClaim(pod, id) ?? { id }]);
  const values = listClaims(pod).map((claim) => (claim.id === id ? givenId : claim.id));
  return create(AllocationResponseSchema, {
    gameServerName: pod.metadata.name,
    ports: ports.map(([name, port]) => ({ name, port })),
    address: ADDRESS_ORDER.flatMap((type) => addresses.filter((each) => each.type === type))[0]?.address,
    nodeName: pod.spec.nodeName,
    source: 'local',
    metadata: { labels: { ...labels, [CLAIM_LABEL]: id }, annotations: { ...annotations } },
    addresses,
    lists: isShared(pod) ? { [listName]: { values, capacity: BigInt(placesOf(pod) ?? values.length) } } : {},
  });
}
