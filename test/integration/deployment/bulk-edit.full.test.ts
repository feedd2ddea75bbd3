/** More Deployments change at once than may start, and none of their new pods becomes available. */
import { expect, test } from 'vitest';
import { readRecord } from '../../../core/deployment/rollout-record.ts';
import { deployments } from '../../../kubernetes/resource-types.ts';
import { MAX_STARTING_WORKLOADS } from '../../../workers/dispatch/spec-change-limiter.ts';
import { eventually } from '../../support/eventually.ts';
import { aDeployment } from '../../support/fixtures/deployments.ts';
import { useDeployments } from './fixture.ts';

const NAMES = Array.from({ length: MAX_STARTING_WORKLOADS + 8 }, (_, index) => `zone-${index}`);

const operator = useDeployments('replace');

test('every Deployment of a bulk edit starts its rollout, and then rolls back', async () => {
  const { cluster } = operator;
  for (const [index, image] of ['web:1', 'web:404', 'web:1'].entries()) {
    for (const name of NAMES) {
      const deployment = aDeployment(name, image, { replicas: 1 });
      await cluster.patch(deployments, deployment.metadata, { kind: 'apply', body: deployment, force: true });
    }
    const listSettled = async (): Promise<string[]> =>
      (await cluster.list(deployments, { namespace: 'default' })).items
        .filter(({ status }) => status?.observedGeneration === index + 1)
        .filter((each) => (image === 'web:404' ? readRecord(each)?.last !== undefined : readRecord(each) === undefined))
        .map(({ metadata }) => metadata.name);
    const until = ({ length }: string[]): boolean => length === NAMES.length;
    expect(await eventually(`all have taken up ${image}`, listSettled, { until })).toEqual(NAMES.toSorted());
  }
});
