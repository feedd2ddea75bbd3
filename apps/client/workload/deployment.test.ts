import { expect, test } from 'vitest';
import { HELD_LABEL } from '../../../core/deployment/held.ts';
import { OUTCOME_LABEL } from '../../../core/deployment/replica-sets.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { SimulatedDeployment } from '../../../test/support/fixtures/deployments.ts';
import { deploymentAdapter } from './deployment.ts';

function read({ deployment, sets }: SimulatedDeployment) {
  const client = { get: async () => deployment, list: async () => ({ items: sets }) } as unknown as KubernetesClient;
  return deploymentAdapter.read(client, { kind: 'Deployment', namespace: 'default', name: 'web' });
}

const label = ({ sets }: SimulatedDeployment, index: number, labels: Record<string, string>) => {
  sets[index]!.metadata.labels = { ...sets[index]!.metadata.labels, ...labels };
};

test('reads the outcomes and the stable revision from labels, also without replicas', async () => {
  const app = new SimulatedDeployment({ replicas: 0 }, [0, 0, 0], {});
  label(app, 0, { [OUTCOME_LABEL]: 'Completed', [HELD_LABEL]: 'stable' });
  label(app, 1, { [OUTCOME_LABEL]: 'Aborted' });
  const { workload, listRevisions } = await read(app);
  expect((await listRevisions()).map(({ outcome }) => outcome)).toEqual(['Completed', 'Aborted', undefined]);
  expect(workload.status?.currentRevision).toBe(app.sets[0]!.metadata.name);
});

test('shows the ReplicaFailure of a ReplicaSet once, whether or not the Deployment has it', async () => {
  const app = new SimulatedDeployment({ paused: true }, [10], {});
  const failure = {
    type: 'ReplicaFailure',
    status: 'True',
    reason: 'FailedCreate',
    message: 'exceeded quota',
  } as const;
  app.sets[0]!.status!.conditions = [failure];
  expect((await read(app)).workload.status?.conditions).toEqual([failure]);
  app.deployment.status = { conditions: [failure] };
  expect((await read(app)).workload.status?.conditions).toEqual([failure]);
});
