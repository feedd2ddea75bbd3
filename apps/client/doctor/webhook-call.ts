/** Has the API server call the eviction webhook, with a dry run. Only that shows a firewall between the two. */
import { DOCTOR_PROBE, PROBE_WEBHOOK } from '../../../core/admission/doctor-probe.ts';
import { formatErrorLine } from '../../../core/errors.ts';
import { ADMISSION_PODS, explainWebhookFailure } from '../../../core/paths/findings.ts';
import { isTerminating } from '../../../core/pods/predicates.ts';
import { matchesLabelSelector } from '../../../core/util/label-selector.ts';
import { tryEviction } from '../../../kubernetes/dry-run-eviction.ts';
import type { ApiError } from '../../../kubernetes/errors.ts';
import { namespaces, pods } from '../../../kubernetes/resource-types.ts';
import { reviewSelf } from '../../../kubernetes/self-review.ts';
import type { DoctorContext } from './context.ts';
import { type Finding, ok, problem, skipped } from './findings.ts';
import { ignoreForbidden } from './resources.ts';
import { type Configuration, evictionWebhookOf, type Webhook } from './webhook.ts';

/** Behind a firewall that drops packets, the API server waits for the webhook's own timeout, which is at most 30 s. */
const TIMEOUT_MS = 35_000;

const REACHED = ok('The API server reaches the admission server');

export async function checkWebhookCall(
  context: DoctorContext,
  configuration: Configuration | undefined,
): Promise<Finding[]> {
  const webhook = evictionWebhookOf(configuration);
  if (webhook === undefined) return [];
  const namespace = await chooseNamespace(context, webhook);
  if (namespace === undefined) return [skipped('The eviction webhook selects no namespace in which to call it')];
  const startMs = performance.now();
  const refusal = await evictProbe(context, namespace);
  const hasTimedOut = performance.now() - startMs >= PROBE_WEBHOOK.timeoutMs;
  const fail = async (message: string): Promise<Finding[]> => [
    problem(message, await describeFix(context, hasTimedOut)),
  ];
  if (refusal?.status === DOCTOR_PROBE.code) return [REACHED];
  const failsClosed = webhook.failurePolicy !== 'Ignore';
  if (refusal !== undefined && refusal.reason !== 'notFound') {
    const cause = formatErrorLine(refusal);
    const isReported = failsClosed || configuration?.webhooks?.some(({ name }) => name === PROBE_WEBHOOK.name);
    // Otherwise the refusal is that of another webhook.
    if (!isReported || refusal.status !== 500) return [skipped(`The dry run of an eviction was refused: ${cause}`)];
    return await fail(
      `The API server ${failsClosed ? 'refuses evictions' : 'does not reach the admission server'}: ${cause}`,
    );
  }
  if (await isUserExempt(context, webhook)) return [skipped('The eviction webhook is not called for your user')];
  if (failsClosed) return [REACHED];
  return await fail('The API server does not reach the admission server, so drains do not wait');
}

/** For a user who may not read the webhook. Only an answer of the admission server means anything then. */
export async function checkOwnNamespace(context: DoctorContext): Promise<Finding[]> {
  const refusal = await evictProbe(context, context.userNamespace);
  if (refusal?.status === DOCTOR_PROBE.code) return [REACHED];
  return [skipped(`No admission server answered a dry run in ${context.userNamespace}, and you may not read why`)];
}

/** Prefers the user's namespace, where they most likely may evict. The webhook ignores `holdfast-` pods in Holdfast's. */
async function chooseNamespace(context: DoctorContext, webhook: Webhook): Promise<string | undefined> {
  const { client, installation, userNamespace } = context;
  const listed = await client.list(namespaces).catch(ignoreForbidden);
  const selected = (listed?.items ?? [await client.get(namespaces, { name: userNamespace })])
    .filter(
      (each) => !isTerminating(each) && matchesLabelSelector(webhook.namespaceSelector ?? {}, each.metadata.labels),
    )
    .map(({ metadata }) => metadata.name)
    .filter((name) => name !== installation.namespace && name !== webhook.clientConfig.service?.namespace);
  return selected.includes(userNamespace) ? userNamespace : selected[0];
}

/** Returns the API server's refusal. @throws ApiError if the user may not evict, or if the API server does not answer. */
async function evictProbe({ client }: DoctorContext, namespace: string): Promise<ApiError | undefined> {
  const refusal = await tryEviction(client, { namespace, name: DOCTOR_PROBE.podName }, { timeoutMs: TIMEOUT_MS });
  if (refusal?.reason === 'forbidden') throw refusal;
  return refusal;
}

/** The chart lists the exempt users as JSON in a match condition, and exempts all nodes. */
async function isUserExempt({ client }: DoctorContext, { matchConditions = [] }: Webhook): Promise<boolean> {
  const { user } = await reviewSelf(client);
  const quoted = JSON.stringify(user);
  return user.startsWith('system:node:') || matchConditions.some(({ expression }) => expression.includes(quoted));
}

async function describeFix({ client, installation }: DoctorContext, hasTimedOut: boolean): Promise<string> {
  const options = { namespace: installation.namespace, labelSelector: ADMISSION_PODS };
  const listed = await client.list(pods, options).catch(ignoreForbidden);
  return `${explainWebhookFailure({ pods: listed?.items, hasTimedOut })} See docs/clusters.md.`;
}
