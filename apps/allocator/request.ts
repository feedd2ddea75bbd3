/** Turns a request of Agones' protocol into a claim, and refuses by field what is invalid or not served. */
import { create } from '@bufbuild/protobuf';
import { formatMetadata } from '../../core/claims/data.ts';
import type { NewClaim } from '../../core/claims/matches.ts';
import type { Preferences } from '../../core/claims/pick.ts';
import { entryOf } from '../../core/claims/values.ts';
import { isAnnotationKey } from '../../core/util/label-syntax.ts';
import { MAX_CLAIM_DATA_BYTES } from '../../crds/api.ts';
import { generateClaimId, toClaimId } from '../agones-protocol/ids.ts';
import { invalid, quote, requireLabels, unsupported } from '../agones-protocol/refusals.ts';
import type { ProtocolConfig } from './config.ts';
import {
  type AllocationRequest,
  AllocationRequest_Scheduling,
  type Metadata,
  MetadataSchema,
} from './generated/allocation_pb.ts';
import { readSelectors } from './selectors.ts';
import { readActions, readPriorities } from './values.ts';

export interface Allocation extends NewClaim, Preferences {
  /** The ID as the caller has sent it. Without one, a retry cannot be recognized. */
  givenId: string | undefined;
  /** The labels by which it looks for a running server, if it also gives them to the one that it starts. */
  worldLabels: Record<string, string> | undefined;
}

/** `idempotencyKey` is the header of that name. @throws ConnectError */
export function readAllocation(
  request: AllocationRequest,
  idempotencyKey: string | undefined,
  { idKey, listName }: ProtocolConfig,
): Allocation {
  if (request.multiClusterSetting?.enabled)
    throw unsupported('multiClusterSetting.enabled', "call the other cluster's allocator yourself");
  const actions = readActions(request, listName);
  const metadata = request.metadata ?? request.metaPatch ?? create(MetadataSchema);
  const fromMetadata = [metadata.labels, metadata.annotations].find((each) => Object.hasOwn(each, idKey))?.[idKey];
  const givenId = readListValue(request, listName) || idempotencyKey || fromMetadata || undefined;
  const id = givenId === undefined ? generateClaimId() : toClaimId(givenId);
  return {
    givenId,
    id,
    data: readData(metadata, request.metadata ? 'metadata' : 'metaPatch', id === givenId ? undefined : givenId),
    actions,
    spreadsNodes: request.scheduling === AllocationRequest_Scheduling.Distributed,
    ...readSelectors(request, listName, metadata.labels, actions),
    ...readPriorities(request, listName),
  };
}

function readData(metadata: Metadata, field: string, hashedId: string | undefined): string | undefined {
  requireLabels(metadata.labels, `${field}.labels`);
  const key = Object.keys(metadata.annotations).find((each) => !isAnnotationKey(each));
  if (key !== undefined) throw invalid(`${field}.annotations`, `${quote(key)} is not a valid key`);
  const data = formatMetadata(metadata, hashedId);
  if (data !== undefined && Buffer.byteLength(data) > MAX_CLAIM_DATA_BYTES)
    throw invalid(
      field,
      `as JSON it may have at most ${MAX_CLAIM_DATA_BYTES} bytes. Store it elsewhere, and pass its key`,
    );
  return data;
}

/** The list is that of the pod's claims, so the value to add is the claim's ID. */
function readListValue({ lists }: AllocationRequest, listName: string): string | undefined {
  const action = entryOf(lists, listName);
  if (action === undefined) return undefined;
  const field = `lists.${listName}`;
  if (action.capacity !== undefined) throw unsupported(`${field}.capacity`, 'set spec.fleet.claimsPerPod instead');
  if (action.deleteValues.length > 0)
    throw unsupported(`${field}.deleteValues`, 'release each claim by its ID instead');
  if (action.addValues.length > 1) throw unsupported(`${field}.addValues`, 'a request adds one value, which is its ID');
  return action.addValues[0];
}
