/** Creates Notifiers, and reads what their receivers got. */
import { type CloudEvent, HTTP } from 'cloudevents';
import type { Notification } from '../../../core/notifier/types.ts';
import type { Notifier, NotifierSpec } from '../../../crds/notifier.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { notifiers, secrets } from '../../../kubernetes/resource-types.ts';
import { eventually } from '../../support/eventually.ts';
import { WEBHOOK_TOKEN, type WebhookReceiver } from '../../support/webhook-receiver.ts';

/** The Notifier `ops` and its Secret `webhook` in one namespace. */
export function notifierIn(cluster: KubernetesClient, namespace: string) {
  const metadata = { namespace, name: 'ops' };
  const read = (): Promise<Notifier> => cluster.get(notifiers, metadata);
  const hasStatus = (what: string, until: (status: NonNullable<Notifier['status']>) => boolean): Promise<Notifier> =>
    eventually(`the Notifier ${what}`, read, { until: ({ status = {} }) => until(status) });
  const hasReason = async (reason: string): Promise<string | undefined> =>
    (await hasStatus(`is ${reason}`, ({ conditions }) => conditions?.[0]?.reason === reason)).status?.conditions?.[0]
      ?.message;
  const writeSecret = (data: Record<string, string>): Promise<unknown> => {
    const body = {
      ...{ apiVersion: 'v1', kind: 'Secret', metadata: { namespace, name: 'webhook' } },
      data: Object.fromEntries(Object.entries(data).map(([key, value]) => [key, btoa(value)])),
    };
    return cluster.patch(secrets, body.metadata, { kind: 'apply', body, force: true });
  };
  const create = (spec: Partial<NotifierSpec> = {}): Promise<Notifier> =>
    cluster.create(notifiers, {
      ...({ apiVersion: 'holdfast.dev/v1alpha1', kind: 'Notifier', metadata } as const),
      spec: { format: 'CloudEvents', secretName: 'webhook', host: '127.0.0.1', ...spec },
    });
  return {
    hasStatus,
    hasReason,
    writeSecret,
    create,
    delete: (): Promise<unknown> => cluster.delete(notifiers, metadata),
    async connect({ url }: WebhookReceiver, spec?: Partial<NotifierSpec>): Promise<void> {
      await writeSecret({ url, authorization: WEBHOOK_TOKEN });
      await create({ host: new URL(url).host, ...spec });
      await hasReason('Configured');
    },
  };
}

export type ReceivedEvent = CloudEvent<Omit<Notification, 'event' | 'time'> & { cluster: string }>;

/** Waits for `count` requests, and returns all that have arrived. @throws if one is no valid CloudEvent. */
export async function receiveEvents({ requests }: WebhookReceiver, count: number): Promise<ReceivedEvent[]> {
  const bodies = (): string[] => requests.map(({ body }) => body);
  await eventually(`${count} requests have arrived`, bodies, { until: ({ length }) => length >= count });
  const events = requests.map((request) => HTTP.toEvent(request) as ReceivedEvent);
  for (const event of events) event.validate();
  return events;
}

export const summarize = (events: ReceivedEvent[]): string[] =>
  events.map(({ type, subject, data }) => `${subject} ${type.replace('dev.holdfast.', '')} ${data?.reason}`);
