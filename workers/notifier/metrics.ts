/** The metric of deliveries. */
import { Counter, type Registry } from 'prom-client';
import type { SendPorts } from '../../activities/notifier/send.ts';
import type { Notifier } from '../../crds/notifier.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';

const RESULTS = ['delivered', 'retrying', 'failed'];

/** A Notifier's series start at 0, so that `increase` sees its first failure, and are removed with it. */
export function createAttemptCounter(registry: Registry, store: StoreReader<Notifier>): SendPorts['countAttempt'] {
  const counter = new Counter({
    name: 'holdfast_notifications_total',
    help: 'Attempts of a Notifier to send a message. result is delivered, retrying (will be sent again) or failed (given up).',
    registers: [registry],
    labelNames: ['namespace', 'name', 'result'],
  });
  store.onChange(({ kind, object: { metadata } }) => {
    const { namespace, name } = metadata;
    for (const result of RESULTS) {
      if (kind === 'deleted') counter.remove({ namespace, name, result });
      if (kind === 'added') counter.inc({ namespace, name, result }, 0);
    }
  });
  return ({ metadata: { namespace, name, uid = '' } }, result) => {
    if (!store.isGone(uid)) counter.inc({ namespace, name, result: result.toLowerCase() });
  };
}
