/** The controller's settings for the admission server. */
import { z } from 'zod';
import { REMOVAL_RUN_TTL_SECONDS } from '../../core/admission/removal-run.ts';
import { booleanValue, integerBetween, listenAddress, listOf, type Setting, setting } from '../settings.ts';

const PLUGIN_NAMES = ['pod-removal', 'hook-templates', 'canary-annotation', 'last-replica'] as const;
export type PluginName = (typeof PLUGIN_NAMES)[number];

/** `kubectl drain` retries every 5 s, and must not miss a result. */
export const MIN_RESULT_SECONDS = 10;

export interface AdmissionConfig {
  plugins: PluginName[];
  listen: { host: string; port: number };
  certDir: string;
  resultValidMs: number;
  trustsRequests: boolean;
  maxDrainMs?: number;
}

const PLUGINS = setting(
  '--admission-plugins',
  'names',
  '',
  listOf((item) => PLUGIN_NAMES.find((name) => name === item), `is not one of ${PLUGIN_NAMES.join(', ')}`),
  `comma-separated admission plugins to serve: ${PLUGIN_NAMES.join(', ')}; if empty, the admission server is off`,
);
const LISTEN = setting('--admission-listen', 'host:port', ':9443', listenAddress, 'address of the admission server');
const CERT_DIR = setting(
  '--admission-cert-dir',
  'path',
  '/etc/admission-tls',
  z.string().min(1, { error: 'must be a path' }),
  "directory with the admission server's tls.crt and tls.key, which are reloaded when they change",
);
const RESULT_SECONDS = setting(
  '--admission-result-seconds',
  'n',
  '60',
  integerBetween(MIN_RESULT_SECONDS, REMOVAL_RUN_TTL_SECONDS),
  "how long a pre-delete hook's result decides evictions and deletions; a later request runs the hook again",
);
const TRUST_REQUESTS = setting(
  '--admission-trust-requests',
  undefined,
  'false',
  booleanValue,
  "let any eviction or deletion start a pod's pre-delete hook, also without a cordon; so can anyone who reaches the admission server",
);
export const MAX_DRAIN_SECONDS = 30 * 86_400;
const MAX_DRAIN = setting(
  '--max-drain-seconds',
  'n',
  '0',
  integerBetween(0, MAX_DRAIN_SECONDS),
  'how long players, claims, hooks and VMs may delay the drain of a node; 0 means no limit; give the controller and the admission server the same value',
);

export const readResultValidMs = (read: <T>(definition: Setting) => T): number => read<number>(RESULT_SECONDS) * 1000;

export const readMaxDrainMs = (read: <T>(definition: Setting) => T): number | undefined =>
  read<number>(MAX_DRAIN) * 1000 || undefined;

export const ADMISSION_SETTINGS: readonly Setting[] = [
  PLUGINS,
  LISTEN,
  CERT_DIR,
  RESULT_SECONDS,
  TRUST_REQUESTS,
  MAX_DRAIN,
];

/** Returns undefined if no plugin is enabled. The other settings are validated either way. */
export function readAdmissionConfig(read: <T>(definition: Setting) => T): AdmissionConfig | undefined {
  const config: AdmissionConfig = {
    plugins: read(PLUGINS),
    listen: read(LISTEN),
    certDir: read(CERT_DIR),
    resultValidMs: readResultValidMs(read),
    trustsRequests: read(TRUST_REQUESTS),
    maxDrainMs: readMaxDrainMs(read),
  };
  return config.plugins.length > 0 ? config : undefined;
}
