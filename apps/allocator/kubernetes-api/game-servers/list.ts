/** Lists GameServers from the API server's pods, so that every replica gives the same answer. */
import { z } from 'zod';
import { isTerminating } from '../../../../core/pods/predicates.ts';
import { parseObject } from '../../../../core/util/plain-json.ts';
import { GAME_SERVER_LABEL, INSTANCE_ID_LABEL } from '../../../../core/well-known-keys.ts';
import type { KubernetesClient, Selection } from '../../../../kubernetes/client.ts';
import { findObject } from '../../../../kubernetes/find-object.ts';
import { namespaces as namespaceType, pods } from '../../../../kubernetes/resource-types.ts';
import { invalid } from '../../../agones-protocol/refusals.ts';
import type { Format } from './formats.ts';
import { type GameServer, toGameServer } from './object.ts';
import type { Filter } from './selectors.ts';
import { formatVersions, parseVersions, type Versions } from './versions.ts';

/** One request for a collection. */
export interface Read {
  client: KubernetesClient;
  listName: string;
  namespaces: readonly string[];
  filter: Filter;
  format: Format;
  query: URLSearchParams;
  signal: AbortSignal;
}

/** The second keeps out other pods that have Agones' label. */
export const SERVER_LABELS = [GAME_SERVER_LABEL, INSTANCE_ID_LABEL];

const selectPods = ({ filter: { name } }: Read, namespace: string): Selection => ({
  namespace,
  labelSelector: SERVER_LABELS.join(),
  fieldSelector: name && `metadata.name=${name}`,
});

/** Where a server is in the API server's pages. `page` is the token of its page, unless that is the first. */
const PLACE = z.object({ namespace: z.string(), page: z.string().optional(), index: z.int().min(0) });
const TOKEN = z.object({ version: z.string(), place: PLACE });
type Place = z.infer<typeof PLACE>;

/** The allocator's permissions go with a namespace. Any other refusal is an error: its servers may still run. */
export async function listExisting(client: KubernetesClient, names: string[], signal: AbortSignal): Promise<string[]> {
  const found = await Promise.all(names.map((name) => findObject(client, namespaceType, { name }, { signal })));
  return found.flatMap((each) => (each === undefined || isTerminating(each) ? [] : each.metadata.name));
}

/** A snapshot: one consistent read gives the version at which all namespaces are listed. */
export async function readLatestVersions({ client, namespaces, signal }: Read): Promise<Versions> {
  const [namespace] = namespaces;
  const version = namespace && (await client.latestVersion(pods, { namespace, signal }));
  return new Map(namespaces.map((each) => [each, String(version)]));
}

/** Yields the servers that match at exactly these versions. @throws ApiError, which is `expired` if they are too old. */
export async function* readServers(read: Read, versions: Versions, from?: Place): AsyncGenerator<[GameServer, Place]> {
  const { client, listName, filter, signal } = read;
  for (const [namespace, atVersion] of versions) {
    if (from !== undefined && namespace < from.namespace) continue;
    let { page, index = 0 } = from?.namespace === namespace ? from : ({} as Partial<Place>);
    do {
      const { items, next } = await client.listPage(pods, {
        ...selectPods(read, namespace),
        atVersion,
        next: page,
        signal,
      });
      for (; index < items.length; index += 1) {
        const server = toGameServer(items[index]!, listName);
        if (filter.matches(server)) yield [server, { namespace, page, index }];
      }
      [page, index] = [next, 0];
    } while (page !== undefined);
  }
}

/** Returns 0 if it is absent. @throws ConnectError */
export function readCount(query: URLSearchParams, parameter: string): number {
  const text = query.get(parameter) ?? '0';
  if (!/^\d+$/.test(text)) throw invalid(parameter, 'must be a whole number');
  return Number(text);
}

function readToken(text: string): z.infer<typeof TOKEN> {
  const { data } = TOKEN.safeParse(parseObject(Buffer.from(text, 'base64url').toString()));
  if (data === undefined) throw invalid('continue', 'is not the token of a list of GameServers');
  return data;
}

/** The latest version also satisfies a request for any version, or for one that is not older than a given one. */
export async function listServers(read: Read): Promise<object> {
  const { namespaces, format, query } = read;
  const limit = readCount(query, 'limit') || Number.POSITIVE_INFINITY;
  const token = query.get('continue') ? readToken(query.get('continue')!) : undefined;
  const exact = token?.version ?? (query.get('resourceVersionMatch') === 'Exact' && query.get('resourceVersion'));
  const versions = exact ? parseVersions(exact, namespaces) : await readLatestVersions(read);
  const version = formatVersions(versions);
  const servers: GameServer[] = [];
  for await (const [server, place] of readServers(read, versions, token?.place)) {
    if (servers.length === limit) {
      const next = Buffer.from(JSON.stringify({ version, place })).toString('base64url');
      return format.list(servers, { resourceVersion: version, continue: next });
    }
    servers.push(server);
  }
  return format.list(servers, { resourceVersion: version });
}
