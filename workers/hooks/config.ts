/** The controller's settings for what hooks may do. See docs/security.md. */
import { z } from 'zod';
import { type AddressRules, DENIED_BY_DEFAULT, isNetwork } from '../../activities/hooks/http/addresses.ts';
import { type EndpointRule, parseEndpointRule, TEMPORAL_KEYWORD } from '../../activities/hooks/http/endpoints.ts';
import { type ProviderPolicy, SELECTABLE_PROVIDERS } from '../../core/hooks/provider-policy.ts';
import { DIALECTS, type Dialect } from '../../crds/metric.ts';
import type { ResourceType } from '../../kubernetes/resource-types.ts';
import { booleanValue, listOf, type Setting, setting } from '../settings.ts';

export interface HookConfig {
  addresses: AddressRules;
  endpointRules: EndpointRule[];
  /** Kinds other than Pod that the `kubernetes` provider may read and annotate. */
  kinds: ResourceType[];
  providerPolicy: ProviderPolicy;
  defaultDialect: Dialect;
}

export const SERVICE_ACCOUNT_RULE = /^([a-z0-9-]+\/)?(\*|[a-z0-9][a-z0-9.-]*)$/;

const networks = listOf((item) => (isNetwork(item) ? item : undefined), 'is not a valid network (example: 10.0.0.0/8)');

const HOOK_DENY = setting(
  '--hook-deny',
  'networks',
  DENIED_BY_DEFAULT.join(','),
  networks,
  'comma-separated CIDRs or IP addresses that hooks must never connect to',
);
const HOOK_ALLOW = setting(
  '--hook-allow',
  'networks',
  '',
  networks,
  'comma-separated CIDRs or IP addresses that hooks are restricted to; if empty, every address outside --hook-deny is allowed',
);
const HOOK_KINDS = setting(
  '--hook-kinds',
  'kinds',
  '',
  listOf(parseHookKind, 'is not an accepted kind (example: deployments.v1.apps=Deployment)'),
  'comma-separated kinds other than Pod that hooks may read and annotate, such as deployments.v1.apps=Deployment; pass the same value to `holdfast install`',
);
const EXEC_HOOKS = setting(
  '--exec-hooks',
  undefined,
  'false',
  booleanValue,
  'let hooks run commands in pods with the exec provider; needs `holdfast install --exec-hooks`',
);
const HOOK_DENY_ENDPOINTS = setting(
  '--hook-deny-endpoints',
  'endpoints',
  `${TEMPORAL_KEYWORD},*:7233,*:7243`,
  listOf(parseEndpointRule, 'is not host:port, *:port or temporal'),
  "comma-separated endpoints that hooks must never connect to, as host:port or *:port; `temporal` means the port of Temporal's address and the ports 7233, 7243 and 8233 of its host",
);
const HOOK_PROVIDERS = setting(
  '--hook-providers',
  'names',
  'web,prometheus,kubernetes,rcon',
  listOf(
    (item) => SELECTABLE_PROVIDERS.find((name) => name === item),
    `is not one of ${SELECTABLE_PROVIDERS.join(', ')} (exec is enabled by --exec-hooks)`,
  ),
  'comma-separated providers that hooks may use, besides exec and players; job needs `holdfast install --job-hooks`; spec.players needs rcon for RCON, and web for headers, body or tls',
);
const JOB_SERVICE_ACCOUNTS = setting(
  '--hook-job-service-accounts',
  'names',
  'default',
  listOf((item) => (SERVICE_ACCOUNT_RULE.test(item) ? item : undefined), 'is not name or namespace/name'),
  'comma-separated ServiceAccounts that the Jobs of hooks may use, as name or namespace/name; the name * means any',
);
const HOOK_DIALECT = setting(
  '--hook-dialect',
  'dialect',
  'Holdfast',
  z.enum(DIALECTS, { error: `must be ${DIALECTS.join(' or ')}` }),
  'Holdfast or BCS: how conditions are evaluated for metrics that do not set `dialect`',
);

/** The admission server has these too, because it asks game servers for their players. */
export const GUARD_SETTINGS: readonly Setting[] = [HOOK_DENY, HOOK_ALLOW, HOOK_DENY_ENDPOINTS, HOOK_PROVIDERS];

export const HOOK_SETTINGS: readonly Setting[] = [
  ...GUARD_SETTINGS,
  HOOK_KINDS,
  ...[JOB_SERVICE_ACCOUNTS, EXEC_HOOKS, HOOK_DIALECT],
];

export function readHookConfig(read: <T>(definition: Setting) => T): HookConfig {
  return {
    addresses: { deny: read(HOOK_DENY), allow: read(HOOK_ALLOW) },
    endpointRules: read(HOOK_DENY_ENDPOINTS),
    kinds: read(HOOK_KINDS),
    providerPolicy: {
      providers: read(HOOK_PROVIDERS),
      execHooks: read(EXEC_HOOKS),
      jobServiceAccounts: read(JOB_SERVICE_ACCOUNTS),
    },
    defaultDialect: read(HOOK_DIALECT),
  };
}

/** An item of `--hook-kinds`, such as `deployments.v1.apps=Deployment` and `configmaps.v1=ConfigMap`. */
export const HOOK_KIND = /^([a-z][a-z0-9-]*)\.(v\d[a-z0-9]*)(?:\.([a-z0-9][a-z0-9.-]*))?=([A-Z][A-Za-z0-9]*)$/;

/** Returns undefined for invalid input. Secrets are rejected too, because users can see the values that hooks read. */
function parseHookKind(text: string): ResourceType | undefined {
  const [, plural, version, group = '', kind] = HOOK_KIND.exec(text) ?? [];
  if (plural === undefined || version === undefined || kind === undefined) return undefined;
  if (group === '' && plural === 'secrets') return undefined;
  return { group, version, plural, kind, namespaced: true };
}
