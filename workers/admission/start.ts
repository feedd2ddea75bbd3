/** Registers the admission plugins and serves the enabled ones. They need no Temporal, and work without their one cache. */

import { isDeepStrictEqual } from 'node:util';
import { Counter, type Registry } from 'prom-client';
import { EVICTION_WEBHOOK_TIMEOUT_MS } from '../../core/admission/doctor-probe.ts';
import { isRecreate } from '../../core/deployment/forms.ts';
import { findSettingsError } from '../../core/deployment/settings.ts';
import { formatErrorLine } from '../../core/errors.ts';
import { describeProblems, validateHookTemplate } from '../../core/hooks/validation.ts';
import { findBackwardStep } from '../../core/rollout/backward-steps.ts';
import { CANARY_ANNOTATION } from '../../crds/api.ts';
import { readCanarySettings } from '../../crds/canary-annotation.ts';
import type { Deployment } from '../../crds/deployment.ts';
import type { HookTemplateSpec } from '../../crds/hook-template.ts';
import { namespaces } from '../../kubernetes/resource-types.ts';
import { createLeaveBudgetPlugin } from './budget.ts';
import type { AdmissionConfig, PluginName } from './config.ts';
import type { PodRemovalPorts } from './judge-stop.ts';
import { createLastReplicaPlugin } from './last-replica.ts';
import { type AdmissionPlugin, type AdmissionRequest, type AdmissionResponse, ALLOWED } from './plugin.ts';
import { createPodRemovalPlugin } from './pod-removal.ts';
import { isProbedGameSilent } from './probe.ts';
import { type AdmissionServer, startAdmissionServer } from './server.ts';
import { createVmEvictionPlugin } from './vm-eviction.ts';

/** Less than the webhooks' timeoutSeconds, so that the requester learns the reason. */
const REVIEW_TIMEOUT_MS = 8_000;
/** That webhook has longer, and its review may need four writes in a row. */
const REMOVAL_TIMEOUT_MS = EVICTION_WEBHOOK_TIMEOUT_MS - 4_000;
const WARM_UP_TIMEOUT_MS = 3_000;
const CERTIFICATE_POLL_MS = 10_000;
/**
 * A terminating pod gets requests until its endpoint is removed. A drain often evicts a replica together with game
 * servers, and one failed call would end it with an error.
 */
const SHUTDOWN_DELAY_MS = 5_000;

type PathName = PluginName | 'leave-budget' | 'vm-eviction';

export async function startAdmission(
  config: AdmissionConfig,
  ports: Omit<PodRemovalPorts, keyof AdmissionConfig> & { namespaces?: readonly string[] },
  registry: Registry,
): Promise<AdmissionServer> {
  if (config.plugins.includes('pod-removal')) await warmUpClient(ports);
  const { resultValidMs, trustsRequests, maxDrainMs } = config;
  const { clocks } = ports;
  let drainedAtMs = Number.NEGATIVE_INFINITY;
  const onDrain = (): void => {
    drainedAtMs = clocks.monotonicMs();
  };
  const removalPorts = { ...ports, resultValidMs, trustsRequests, maxDrainMs, onDrain };
  const plugins: Record<PathName, AdmissionPlugin> = {
    'pod-removal': createPodRemovalPlugin(removalPorts),
    'leave-budget': createLeaveBudgetPlugin(ports),
    'vm-eviction': createVmEvictionPlugin(ports),
    // The last server sees every eviction that needs it, and a drain repeats its request before a hook's result expires.
    'last-replica': createLastReplicaPlugin(removalPorts, () => clocks.monotonicMs() - drainedAtMs < resultValidMs),
    'hook-templates': reviewHookTemplate,
    'canary-annotation': reviewCanaryAnnotation,
  };
  // During an upgrade, the webhooks may select other namespaces than this server has permissions in.
  const isServed = ({ namespace = '' }: AdmissionRequest): boolean => ports.namespaces?.includes(namespace) ?? true;
  const confine = (name: PathName): AdmissionPlugin =>
    name === 'last-replica'
      ? plugins[name]
      : (request, signal) => (isServed(request) ? plugins[name](request, signal) : ALLOWED);
  const requests = new Counter({
    name: 'holdfast_admission_requests_total',
    help: 'Admission requests, by plugin. result is allowed, refused or error (it could not be checked).',
    registers: [registry],
    labelNames: ['plugin', 'result'],
  });
  const paths = config.plugins.flatMap((name): PathName[] =>
    name === 'pod-removal' ? [name, 'leave-budget', 'vm-eviction'] : [name],
  );
  return await startAdmissionServer({
    ...config,
    plugins: new Map(paths.map((name) => [name, confine(name)])),
    timeoutMsOf: (plugin) => (plugin === 'pod-removal' ? REMOVAL_TIMEOUT_MS : REVIEW_TIMEOUT_MS),
    certificatePollMs: CERTIFICATE_POLL_MS,
    shutdownDelayMs: SHUTDOWN_DELAY_MS,
    log: ports.log,
    isProbedGameSilent: async (request) => isServed(request) && (await isProbedGameSilent(ports, request)),
    onResult: (plugin, result) => requests.inc({ plugin, result }),
  });
}

/**
 * A client's first request imports a large library, loads the credentials and connects. On a busy node that can take
 * longer than a review may, and a drain sends reviews to a new replica at once.
 */
async function warmUpClient({ client, log }: Pick<PodRemovalPorts, 'client' | 'log'>): Promise<void> {
  try {
    await client.get(namespaces, { name: 'default' }, { timeoutMs: WARM_UP_TIMEOUT_MS });
  } catch (error) {
    // The other plugins need no API server, and each review tries it again.
    log.warn({ problem: formatErrorLine(error) }, 'failed to reach the API server before serving reviews');
  }
}

/** The plugin that refuses a HookTemplate whose runs could only end with an error. */
function reviewHookTemplate({ object, oldObject }: AdmissionRequest): AdmissionResponse {
  // A template that is already stored must still accept labels and the removal of finalizers.
  if (object?.spec === undefined || isDeepStrictEqual(object.spec, oldObject?.spec)) return ALLOWED;
  // The API server checks the schema before it calls validating webhooks.
  const problems = validateHookTemplate(object.spec as HookTemplateSpec);
  return problems.length === 0 ? ALLOWED : { allowed: false, message: describeProblems(problems) };
}

/** The plugin that refuses an invalid canary annotation of a Deployment, and warns about steps that go backward. */
export function reviewCanaryAnnotation({ object, oldObject }: AdmissionRequest): AdmissionResponse {
  // The API server validates a Deployment before it calls validating webhooks.
  const [deployment, stored] = [object, oldObject] as (Deployment | null | undefined)[];
  // A Deployment whose stored annotation is invalid must still accept scaling and the removal of finalizers.
  if (!deployment || annotationOf(deployment) === annotationOf(stored)) return ALLOWED;
  const settings = readCanarySettings(deployment);
  if (settings === undefined) return ALLOWED;
  if (typeof settings === 'string') return { allowed: false, message: settings };
  // An admission policy decides about Recreate, and lets a Deployment that already has it be edited.
  const message = isRecreate(deployment) ? undefined : findSettingsError({ deployment, settings });
  if (message !== undefined) return { allowed: false, message };
  const warning = findBackwardStep('Deployment', settings, deployment.spec.replicas)?.message;
  return warning === undefined ? ALLOWED : { allowed: true, warning };
}

const annotationOf = (deployment: Deployment | null | undefined): string | undefined =>
  deployment?.metadata.annotations?.[CANARY_ANNOTATION];
