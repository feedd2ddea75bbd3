/** The real HorizontalPodAutoscaler controller, without a metrics API. other-tools.full.test.ts scales with the load. */
import { test } from 'vitest';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { KINDS } from './kinds.ts';

const cluster = useSharedOperator('hpa,gamedeployments,gamestatefulsets');

test.concurrent.for(KINDS)(
  'an HPA scales a $kind to its minimum, and accepts its selector',
  async (kind, { expect }) => {
    const name = kind.resource;
    await cluster.apply(kind.manifest(name, { replicas: 1 }));
    await cluster.kubectl('autoscale', `${kind.resource}/${name}`, '--min=3', '--max=5');
    await expect.poll(async () => (await cluster.get(kind.resource, name)).status.readyReplicas).toBe(3);
    // The HPA asks for metrics only once it has parsed the selector.
    await expect
      .poll(async () => (await cluster.get('hpa', name)).status.conditions)
      .toContainEqual(expect.objectContaining({ type: 'ScalingActive', reason: 'FailedGetResourceMetric' }));
  },
);
