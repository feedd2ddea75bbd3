/** The settings of `holdfast allocator`. */
import { z } from 'zod';
import { UserFacingError } from '../../core/errors.ts';
import { isLabelKey } from '../../core/util/label-syntax.ts';
import { DEFAULT_LIST_NAME } from '../../crds/api.ts';
import { isDnsLabel } from '../../crds/primitives.ts';
import { type Environment, type Flags, LISTEN, LOG_LEVEL, readSetting } from '../../workers/config.ts';
import { booleanValue, listenAddress, listOf, type Setting, setting } from '../../workers/settings.ts';

interface Address {
  host: string;
  port: number;
}

export interface TlsConfig {
  certDir: string;
  /** Undefined if clients need no certificate. */
  clientCaDir: string | undefined;
}

export interface KubernetesApiConfig {
  listen: Address;
  certDir: string;
}

export interface ProtocolConfig {
  /** Empty if no label or annotation holds a request's ID. */
  idKey: string;
  listName: string;
}

export interface AllocatorConfig extends ProtocolConfig {
  namespaces: string[];
  leaseNamespace: string;
  listen: Address;
  healthListen: Address;
  logLevel: string;
  tls: TlsConfig | undefined;
  kubernetesApi: KubernetesApiConfig | undefined;
}

const path = z.string().min(1, { error: 'must be a path' });

const NAMESPACES = setting(
  '--namespaces',
  'names',
  '',
  listOf((item) => (isDnsLabel(item) ? item : undefined), 'is not the name of a namespace').refine(
    (names) => names.length > 0,
    { error: 'must name at least one namespace' },
  ),
  'comma-separated namespaces whose fleets are served; required',
);
const LEASE_NAMESPACE = setting(
  '--lease-namespace',
  'name',
  '',
  z.string().refine(isDnsLabel, { error: 'must be the name of a namespace' }),
  'namespace for the Leases that make retries safe, which all replicas must share; required',
);
const ALLOCATOR_LISTEN = setting(
  '--allocator-listen',
  'host:port',
  ':8443',
  listenAddress,
  'address that serves gRPC and REST',
);
const TLS = setting('--tls', 'boolean', 'true', booleanValue, 'if false, connections are not encrypted');
const CERT_DIR = setting(
  '--cert-dir',
  'path',
  '/etc/allocator/tls',
  path,
  'directory with tls.crt and tls.key, which are reloaded when they change',
);
const CLIENT_AUTH = setting('--client-auth', 'boolean', 'true', booleanValue, 'if false, clients need no certificate');
const CLIENT_CA_DIR = setting(
  '--client-ca-dir',
  'path',
  '/etc/allocator/clients',
  path,
  'directory of PEM files with the trusted CAs and client certificates, which are reloaded when they change',
);
const API = setting(
  '--kubernetes-api',
  'boolean',
  'false',
  booleanValue,
  'if true, it also serves GameServerAllocation and GameServer to the API server, as an aggregated API',
);
const API_LISTEN = setting(
  '--kubernetes-api-listen',
  'host:port',
  ':9443',
  listenAddress,
  'address that serves that API',
);
const API_CERT_DIR = setting(
  '--kubernetes-api-cert-dir',
  'path',
  '/etc/allocator/kubernetes-api',
  path,
  'directory with tls.crt and tls.key for that address, which are reloaded when they change',
);
const ID_KEY = setting(
  '--id-key',
  'key',
  '',
  z.string().refine((key) => key === '' || isLabelKey(key), { error: 'must be the key of a label or an annotation' }),
  "label or annotation of a request's metadata that holds its ID, for clients that cannot send Idempotency-Key",
);
const LIST_NAME = setting(
  '--list-name',
  'name',
  DEFAULT_LIST_NAME,
  z.string().min(1, { error: 'must not be empty' }),
  'name of the Agones list that stands for the claims of a pod with fleet.claimsPerPod',
);

export const ALLOCATOR_SETTINGS: readonly Setting[] = [
  ...[NAMESPACES, LEASE_NAMESPACE, ALLOCATOR_LISTEN, TLS, CERT_DIR, CLIENT_AUTH, CLIENT_CA_DIR],
  ...[API, API_LISTEN, API_CERT_DIR, ID_KEY, LIST_NAME, LISTEN, LOG_LEVEL],
];

/** @throws UserFacingError with exit code 2 that names the invalid or missing flag. */
export function readAllocatorConfig(flags: Flags, env: Environment): AllocatorConfig {
  const read = <T>(definition: Setting): T => readSetting<T>(definition, flags, env);
  for (const { flag, env: variable } of [NAMESPACES, LEASE_NAMESPACE])
    if (!(flags[flag.slice(2)] ?? env[variable])) throw new UserFacingError(`${flag} is required`, { exitCode: 2 });
  const [hasTls, checksClients] = [read<boolean>(TLS), read<boolean>(CLIENT_AUTH)];
  if (checksClients && !hasTls)
    throw new UserFacingError('--tls=false needs --client-auth=false, because a certificate needs TLS', {
      exitCode: 2,
    });
  return {
    namespaces: [...new Set(read<string[]>(NAMESPACES))],
    leaseNamespace: read(LEASE_NAMESPACE),
    listen: read(ALLOCATOR_LISTEN),
    healthListen: read(LISTEN),
    logLevel: read(LOG_LEVEL),
    tls: hasTls ? { certDir: read(CERT_DIR), clientCaDir: checksClients ? read(CLIENT_CA_DIR) : undefined } : undefined,
    kubernetesApi: read<boolean>(API) ? { listen: read(API_LISTEN), certDir: read(API_CERT_DIR) } : undefined,
    idKey: read(ID_KEY),
    listName: read(LIST_NAME),
  };
}
