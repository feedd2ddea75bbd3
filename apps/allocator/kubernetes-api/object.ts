/** Translates a GameServerAllocation to a request of the allocator, and the response to its status. */
import { fromJson, type JsonValue } from '@bufbuild/protobuf';
import { ALLOCATION_API } from '../../../core/installation/allocator.ts';
import { type Fields, fieldsOf, isFields } from '../../../core/util/plain-json.ts';
import { decode, type KeyCheck, readMessage } from '../../agones-protocol/json.ts';
import { invalid } from '../../agones-protocol/refusals.ts';
import {
  type AllocationRequest,
  AllocationRequestSchema,
  type AllocationResponse,
} from '../generated/allocation_pb.ts';

export const TYPE_META = { apiVersion: `${ALLOCATION_API.group}/${ALLOCATION_API.version}`, kind: ALLOCATION_API.kind };

/** The fields of the spec that the request names differently. */
const RENAMED = new Map([
  ['selectors', 'gameServerSelectors'],
  ['required', 'requiredGameServerSelector'],
  ['preferred', 'preferredGameServerSelectors'],
]);
const SPEC_FIELDS = [
  ...RENAMED.keys(),
  'scheduling',
  'priorities',
  'metadata',
  'counters',
  'lists',
  'multiClusterSetting',
];

/** For a request over REST. Ignoring these fields would give a server that the caller has not asked for. */
export const refuseObjectFields: KeyCheck = ({ path, field }) => {
  if (field !== undefined) return;
  const subject = `only a ${ALLOCATION_API.kind} has this field`;
  if (RENAMED.has(path)) throw invalid(path, `${subject}. Here its name is ${RENAMED.get(path)}`);
  if (path === 'spec')
    throw invalid(path, `${subject}. Put its fields at the top, and name the selectors gameServerSelectors`);
};

const UNKNOWN = 'unknown field';

const checkStrictly: KeyCheck = ({ path, value, field }) => {
  if (field === undefined) throw invalid(path, UNKNOWN);
  // The library's own error for the whole request has no path. The keys of a nested message get their own check.
  const isNested = field.message !== undefined && (field.fieldKind === 'list' ? Array.isArray(value) : isFields(value));
  if (!isNested && field.enum === undefined)
    decode(() => fromJson(field.parent, { [field.jsonName]: value as JsonValue }), path);
};

/** Takes the path of a field of the request. */
export function toObjectPath(path: string): string {
  const renamed = [...RENAMED].find(([, name]) => name === /^\w+/.exec(path)?.[0]);
  return `spec.${renamed ? path.replace(renamed[1], renamed[0]) : path}`;
}

/** @throws ConnectError that names a field of the request. */
export function readSpec(spec: Fields, namespace: string): AllocationRequest {
  // Clients also send an empty `policySelector`, which the request lacks.
  const multiClusterSetting = { enabled: Boolean(fieldsOf(spec.multiClusterSetting).enabled) };
  const entries = Object.entries({ ...spec, multiClusterSetting }).map(([key, value]) => [
    RENAMED.get(key) ?? key,
    value,
  ]);
  return readMessage(AllocationRequestSchema, { ...Object.fromEntries(entries), namespace }, checkStrictly);
}

/** Returns the path and the problem of a field that no request has. Clients send an empty `status`, which is ignored. */
export function findEnvelopeFault(object: Fields, namespace: string): [string, string] | undefined {
  const unknown = Object.keys(object).find(
    (key) => !['apiVersion', 'kind', 'metadata', 'spec', 'status'].includes(key),
  );
  if (unknown !== undefined) return [unknown, UNKNOWN];
  for (const [key, value] of Object.entries(TYPE_META))
    if ((object[key] || value) !== value) return [key, `must be ${value}`];
  if (!isFields(object.spec ?? {})) return ['spec', 'must be an object'];
  const extra = Object.keys(fieldsOf(object.spec)).find((key) => !SPEC_FIELDS.includes(key));
  if (extra !== undefined) return [`spec.${extra}`, UNKNOWN];
  if ((fieldsOf(object.metadata).namespace || namespace) !== namespace)
    return ['metadata.namespace', `must be ${namespace}, as in the URL`];
  return undefined;
}

/** The object has numbers where the protocol's JSON has strings, and no `$typeName`. */
export const toStatus = (response: AllocationResponse): Fields =>
  JSON.parse(
    JSON.stringify({ state: 'Allocated', ...response }, (key, value: unknown) => {
      if (key === '$typeName') return undefined;
      return typeof value === 'bigint' ? Number(value) : value;
    }),
  );
