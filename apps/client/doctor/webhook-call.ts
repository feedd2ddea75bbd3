/** Has the API server call the eviction webhook, with a dry run. Only that shows a firewall between the two. */

import { DOCTOR_PROBE, EVICTION_WEBHOOK_TIMEOUT_MS } from '../../../core/admission/doctor-probe.ts';
import { formatErrorLine } from '../../../core/errors.ts';
import { ADMISSION_PODS, explainWebhookFailure } from '../../../core/paths/findings.ts';
import { isTerminating } from '../../../core/pods/predicates.ts';
import { matchesLabelSelector } from '../../../core/util/label-selector.ts';
import type { Webhook, WebhookConfiguration } from '../../../crds/kubernetes.ts';
import type { ApiError } from '../../../kubernetes/errors.ts';
import { tryEviction } from '../../../kubernetes/eviction.ts';
import { namespaces, pods } from '../../../kubernetes/resource-types.ts';
import type { DoctorContext } from './context.ts';
import { type Finding, ok, problem, skipped } from './findings.ts';
import { ignoreForbidden } from './resources.ts';
import { evictionWebhookOf } from './webhook.ts';

/** Behind a firewall that drops packets, the API server waits for the webhook's own timeout, which is at most 30 s. */
const TIMEOUT_MS = 35_000;

const REACHED = ok('The API server reaches the admission server');

export async function checkWebhookCall(
  context: DoctorContext,
  configuration: WebhookConfiguration | undefined,
): Promise<Finding[]> {
  const webhook = evictionWebhookOf(configuration);
  if (webhook === undefined) return [];
  const namespace = await chooseNamespace(context, webhook);
  if (namespace === undefined) return [skipped('The eviction webhook selects no namespace in which to call it')];
  const startMs = performance.now();
  const refusal = await evictProbe(context, namespace);
  const hasTimedOut = performance.now() - startMs >= EVICTION_WEBHOOK_TIMEOUT_MS;
  if (refusal?.status === DOCTOR_PROBE.code) return [REACHED];
  if (webhook.rules === undefined)
    return [
      problem(
        'No controller has led yet, and no admission server answers, so evictions do not wait',
        await describeFix(context, false),
      ),
    ];
  const cause = refusal === undefined ? 'no refusal' : formatErrorLine(refusal);
  // The webhook fails closed, so another answer is that of another webhook, or comes before this one is loaded.
  if (refusal?.status !== 500) return [skipped(`No admission server answered the dry run of an eviction: ${cause}`)];
  return [problem(`The API server refuses evictions: ${cause}`, await describeFix(context, hasTimedOut))];
}

/** For a user who may not read the webhook. Only an answer of the admission server means anything then. */
export async function checkOwnNamespace(context: DoctorContext): Promise<Finding[]> {
  const refusal = await evictProbe(context, context.userNamespace);
  if (refusal?.status === DOCTOR_PROBE.code) return [REACHED];
  return [skipped(`No admission server answered a dry run in ${context.userNamespace}, and you may not read why`)];
}

/** Prefers the user's namespace, where they most likely may evict. */
async function chooseNamespace(context: DoctorContext, webhook: Webhook): Promise<string | undefined> {
  const { client, userNamespace } = context;
  const listed = await client.list(namespaces).catch(ignoreForbidden);
  const selected = (listed?.items ?? [await client.get(namespaces, { name: userNamespace })])
    .filter(
      (each) => !isTerminating(each) && matchesLabelSelector(webhook.namespaceSelector ?? {}, each.metadata.labels),
    )
    .map(({ metadata }) => metadata.name);
  return selected.includes(userNamespace) ? userNamespace : selected[0];
}

/** Returns the API server's refusal. @throws ApiError if the user may not evict, or if the API server does not answer. */
async function evictProbe({ client }: DoctorContext, namespace: string): Promise<ApiError | undefined> {
  const refusal = await tryEviction(client, { namespace, name: DOCTOR_PROBE.podName }, { timeoutMs: TIMEOUT_MS });
  if (refusal?.reason === 'forbidden') throw refusal;
  return refusal;
}

async function describeFix({ client, installation }: DoctorContext, hasTimedOut: boolean): Promise<string> {
  const options = { namespace: installation.namespace, labelSelector: ADMISSION_PODS };
  const listed = await client.list(pods, options).catch(ignoreForbidden);
  return `${explainWebhookFailure({ pods: listed?.items, hasTimedOut })} See docs/clusters.md.`;
}
