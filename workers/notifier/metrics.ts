/** The metric of deliveries. */
import { Counter, type Registry } from 'prom-client';
import type { SendPorts } from '../../activities/notifier/send.ts';
import type { Notifier } from '../../crds/notifier.ts';
import type { StoreReader } from '../../kubernetes/store-reader.ts';
import { defineMetric, type Labels, type MetricsMode, selectLabels } from '../metrics/mode.ts';

const RESULTS = ['delivered', 'retrying', 'failed'];

/**
 * A Notifier's series start at 0, so that `increase` sees its first failure, and are removed with it. In the small mode
 * all Notifiers share their series, which stay.
 */
export function createAttemptCounter(
  registry: Registry,
  mode: MetricsMode,
  store: StoreReader<Notifier>,
): SendPorts['countAttempt'] {
  const counter = new Counter({
    ...defineMetric(mode, {
      name: 'holdfast_notifications_total',
      help: 'Attempts of a Notifier to send a message. result is delivered, retrying (will be sent again) or failed (given up).',
      labelNames: ['namespace', 'name', 'result'],
    }),
    registers: [registry],
  });
  const labelsOf = ({ namespace = '', name }: Notifier['metadata'], result: string): Labels =>
    selectLabels(mode, { namespace, name, result });
  store.onChange(({ kind, object: { metadata } }) => {
    for (const result of RESULTS) {
      if (kind === 'deleted' && mode === 'full') counter.remove(labelsOf(metadata, result));
      if (kind === 'added') counter.inc(labelsOf(metadata, result), 0);
    }
  });
  return ({ metadata }, result) => {
    if (!store.isGone(metadata.uid ?? '')) counter.inc(labelsOf(metadata, result.toLowerCase()));
  };
}
