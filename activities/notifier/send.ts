/** Implements `sendNotification`. Each attempt reads the Notifier and its Secret again, so a correction applies to it. */
import { formatErrorLine } from '../../core/errors.ts';
import { toCloudEvent } from '../../core/notifier/cloud-event.ts';
import { toDiscordMessage } from '../../core/notifier/discord.ts';
import { formatHeadline } from '../../core/notifier/notification.ts';
import { judgeResponse, planRetry, type SendFailure } from '../../core/notifier/retry.ts';
import { toSlackMessage } from '../../core/notifier/slack.ts';
import { formatRfc3339 } from '../../core/util/timestamps.ts';
import type { DeliveryAttempt, Notifier } from '../../crds/notifier.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { startDeadline } from '../../kubernetes/deadline.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import { namespaces, notifiers } from '../../kubernetes/resource-types.ts';
import type { HookAgents } from '../hooks/http/agents.ts';
import { ExchangeError, exchange } from '../hooks/http/exchange.ts';
import { AddressDenied } from '../hooks/http/guard.ts';
import { describeTransportError } from '../hooks/http/transport-errors.ts';
import type { Logger } from '../ports.ts';
import { DENIED, type Receiver, resolveReceiver } from './receiver.ts';
import type { SendRequest, SendResult } from './types.ts';

export interface SendPorts {
  client: Pick<KubernetesClient, 'get' | 'patch'>;
  agents: Pick<HookAgents, 'check' | 'route'>;
  log: Logger;
  nowMs: () => number;
  countAttempt(notifier: Notifier, result: DeliveryAttempt['result']): void;
}

/** With the request's own timeout, this fits in the activity's. */
const STATUS_TIMEOUT_MS = 10_000;

/** @throws ApiError (retryable) or the abort reason, both only if the receiver has not answered. */
export async function sendNotification(
  ports: SendPorts,
  request: SendRequest,
  signal: AbortSignal,
): Promise<SendResult> {
  const notifier = await findObject(ports.client, notifiers, request.notifier, { signal });
  if (notifier?.metadata.uid !== request.notifier.uid) return { result: 'NotifierDeleted' };
  const receiver = await resolveReceiver(ports, notifier, signal);
  const cluster = notifier.spec.clusterName ?? (await readDefaultClusterName(ports, signal));
  const failure: SendFailure | undefined =
    'reason' in receiver
      ? { cause: receiver.message }
      : await post(ports, receiver, buildPayload(notifier, cluster, request), signal);
  if (failure === undefined) {
    await report(ports, notifier, request, 'Delivered');
    return { result: 'Delivered' };
  }
  const { cause } = failure;
  const retryInMs = planRetry(failure, request.attempt, Math.random());
  await report(ports, notifier, request, retryInMs === undefined ? 'Failed' : 'Retrying', cause);
  return retryInMs === undefined ? { result: 'Failed', cause } : { result: 'Retrying', cause, retryInMs };
}

/** Kubernetes has no name for a cluster. The UID of kube-system is the usual substitute. */
async function readDefaultClusterName({ client }: SendPorts, signal: AbortSignal): Promise<string> {
  const { metadata } = await client.get(namespaces, { name: 'kube-system' }, { signal });
  return `cluster-${metadata.uid?.slice(0, 8)}`;
}

function buildPayload({ metadata, spec }: Notifier, cluster: string, { id, notification }: SendRequest): Payload {
  const toChatMessage = spec.format === 'Slack' ? toSlackMessage : toDiscordMessage;
  return spec.format !== 'CloudEvents'
    ? { contentType: 'application/json; charset=utf-8', body: toChatMessage(notification, cluster) }
    : {
        contentType: 'application/cloudevents+json; charset=utf-8',
        body: toCloudEvent(notification, cluster, id, metadata.name),
      };
}

/** Never throws, because a retry of the activity would send the message again. */
async function report(
  { client, log, nowMs, countAttempt }: SendPorts,
  notifier: Notifier,
  { workflowId, notification }: SendRequest,
  result: DeliveryAttempt['result'],
  cause?: string,
): Promise<void> {
  const headline = `"${formatHeadline(notification)}"`;
  const message = cause === undefined ? `Sent ${headline}` : `Could not send ${headline}: ${cause}`;
  const lastAttempt: DeliveryAttempt = { time: formatRfc3339(nowMs()), result, message, workflowId };
  const status = { lastAttempt, ...(result === 'Failed' && { lastFailure: lastAttempt }) };
  countAttempt(notifier, result);
  if (result === 'Failed') log.warn({ workflowId, problem: cause }, 'gave up on a notification');
  const { metadata } = notifier;
  const options = { subresource: 'status', signal: AbortSignal.timeout(STATUS_TIMEOUT_MS) } as const;
  try {
    await client.patch(notifiers, metadata, mergePatch({ uid: metadata.uid }, { status }), options);
  } catch (error) {
    log.warn({ workflowId, problem: formatErrorLine(error) }, "failed to write a Notifier's status");
  }
}

interface PostPorts {
  agents: Pick<HookAgents, 'route'>;
  nowMs: () => number;
}

interface Payload {
  contentType: string;
  body: object;
}

const TIMEOUT_SECONDS = 10;

/**
 * Sends one HTTP request to a receiver, under the network rules of hooks. Returns undefined on success. The response
 * body is never read. @throws the abort reason.
 */
async function post(
  { agents, nowMs }: PostPorts,
  { url, authorization }: Receiver,
  { contentType, body }: Payload,
  signal: AbortSignal,
): Promise<SendFailure | undefined> {
  const headers = ['content-type', contentType, ...(authorization ? ['authorization', authorization] : [])];
  const deadline = startDeadline(TIMEOUT_SECONDS * 1000, signal);
  try {
    const { status, retryAfter } = await exchange(
      { method: 'POST', url, headers, body: JSON.stringify(body), isSafe: false, wantsBody: () => false },
      { route: (target) => agents.route(target), deadline },
    );
    return judgeResponse(status, retryAfter, nowMs());
  } catch (error) {
    signal.throwIfAborted();
    if (deadline.ended() === 'expired') return { cause: `no response within ${TIMEOUT_SECONDS} s` };
    if (error instanceof AddressDenied) return { cause: `the host has an address ${DENIED}` };
    // Without a body to read, the only ExchangeError is a redirect.
    return { cause: describeTransportError(error), isPermanent: error instanceof ExchangeError };
  } finally {
    deadline.release();
  }
}
