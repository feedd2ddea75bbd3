import { expect, test } from 'vitest';
import type { DeploymentPorts } from '../../activities/deployment/ports.ts';
import { aDeployment } from '../../test/support/fixtures/deployments.ts';
import { aStoreStub } from '../../test/support/fixtures/store-stub.ts';
import { findStaleDeploymentStatuses } from './stale-statuses.ts';

test.each([
  ['as many', {}, [2, 1], 0],
  ['fewer', {}, [2, 0], 1],
  ['fewer, without a canary', undefined, [2, 0], 0],
])('the ReplicaSets have %s ready pods', (_, canary, counts, expected) => {
  const ports = {
    mode: 'opt-in',
    deployments: { list: () => [{ ...aDeployment('web', 'web:1', {}, canary), status: { readyReplicas: 3 } }] },
    replicaSets: aStoreStub({ byIndex: () => counts.map((readyReplicas) => ({ status: { readyReplicas } })) }),
  };
  expect(findStaleDeploymentStatuses(ports as unknown as DeploymentPorts)).toHaveLength(expected);
});
