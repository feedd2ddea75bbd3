/** The forms in which a client can ask for GameServers: whole, as kubectl's table, or only their metadata. */
import { formatAge } from '../../../../core/util/age.ts';
import { parseTimestampMs } from '../../../../core/util/timestamps.ts';
import { type GameServer, TYPE_META } from './object.ts';

export interface Format {
  one(server: GameServer): object;
  list(servers: GameServer[], metadata: object): object;
  bookmark(metadata: object): object;
}

const META_VERSION = 'meta.k8s.io/v1';

/** Those of Agones' CRD. */
const COLUMNS: Record<string, (server: GameServer) => string> = {
  Name: ({ metadata }) => metadata.name,
  State: ({ status }) => status.state,
  Address: ({ status }) => status.address ?? '',
  Port: ({ status }) => String(status.ports[0]?.port ?? ''),
  Node: ({ status }) => status.nodeName,
  Age: ({ metadata }) => formatAge(parseTimestampMs(metadata.creationTimestamp), Date.now()),
};

const buildFormat = (type: { apiVersion: string; kind: string }, pick: Format['one']): Format => {
  const one: Format['one'] = (server) => ({ ...type, ...pick(server) });
  return {
    one,
    list: (servers, metadata) => ({ ...type, kind: `${type.kind}List`, metadata, items: servers.map(one) }),
    bookmark: (metadata) => ({ ...type, metadata }),
  };
};

const WHOLE = buildFormat(TYPE_META, (server) => server);
const METADATA = buildFormat({ apiVersion: META_VERSION, kind: 'PartialObjectMetadata' }, ({ metadata }) => ({
  metadata,
}));

function buildTable(ofRows: Format): Format {
  const list: Format['list'] = (servers, metadata) => ({
    ...{ apiVersion: META_VERSION, kind: 'Table', metadata },
    columnDefinitions: Object.keys(COLUMNS).map((name) => ({
      name,
      type: 'string',
      format: name === 'Name' ? 'name' : '',
    })),
    rows: servers.map((server) => ({
      cells: Object.values(COLUMNS).map((cell) => cell(server)),
      object: ofRows.one(server),
    })),
  });
  return {
    one: (server) => list([server], { resourceVersion: server.metadata.resourceVersion }),
    list,
    bookmark: (metadata) => list([], metadata),
  };
}

export function chooseFormat(accept: string | undefined, query: URLSearchParams): Format {
  const wanted = /;as=(Table|PartialObjectMetadata)/.exec(accept ?? '')?.[1];
  if (wanted === 'Table') return buildTable(query.get('includeObject') === 'Object' ? WHOLE : METADATA);
  return wanted === undefined ? WHOLE : METADATA;
}
