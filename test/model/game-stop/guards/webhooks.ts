/** The chart's webhook configuration as the leader writes it. test/integration/admission has the real expressions. */
import { toRegExp } from '../../../../core/protection/pod-names.ts';
import { OTHER_EVICTION_WEBHOOK, readLists, UNLABELED_DELETION_WEBHOOK } from '../../../../core/protection/reach.ts';
import { EVICTION_WEBHOOK } from '../../../../crds/api.ts';
import type { Pod, Webhook } from '../../../../crds/kubernetes.ts';
import { isDeletionReviewed, skipsHook } from '../webhooks.ts';

/** A database, a web server and a node's agent, with names close to those of the servers. */
export const NEIGHBORS = ['world-db-0', 'world-web-6d4f8b7c9-x2x4z', 'world-db-x2x4z'].map(
  (name) => ({ metadata: { name, namespace: 'default', labels: { app: 'shop' } } }) as unknown as Pod,
);

const selects = (selector: string, labels: Record<string, string> = {}): boolean =>
  selector.split(' ').every((term) => {
    const [sign, key = '', ...values] = term.split(',');
    return (sign === 'in') === (key in labels && (values.length === 0 || values.includes(`=${labels[key]}`)));
  });

export class Webhooks {
  readonly #byName = new Map(
    [EVICTION_WEBHOOK, OTHER_EVICTION_WEBHOOK, UNLABELED_DELETION_WEBHOOK].map((name) => [name, { name } as Webhook]),
  );

  readonly client = {
    get: async () => ({ metadata: { name: 'holdfast' }, webhooks: [...this.#byName.values()] }),
    patch: async (_type: unknown, _ref: unknown, { body }: { body: { webhooks: Webhook[] } }) => {
      for (const webhook of body.webhooks) Object.assign(this.#byName.get(webhook.name)!, webhook);
    },
  };

  /** The failure policy of the webhook that gets the request, if any does. */
  select(pod: Pod, isDeletion: boolean): 'Fail' | 'Ignore' | undefined {
    const { name, namespace = '', labels } = pod.metadata;
    const lists = readLists(this.#byName.get(isDeletion ? UNLABELED_DELETION_WEBHOOK : EVICTION_WEBHOOK));
    const entries = lists?.get(namespace);
    if (!isDeletion) return entries && toRegExp(entries).test(name) ? 'Fail' : entries || !lists ? 'Ignore' : undefined;
    const isSelected = !skipsHook(pod) && entries?.some((selector) => selects(selector, labels));
    return isSelected || isDeletionReviewed(pod) ? 'Fail' : undefined;
  }
}
