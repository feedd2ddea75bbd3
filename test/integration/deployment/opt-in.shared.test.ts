/** `--deployments=opt-in`, next to the native controller. */
import { describe, expect, test } from 'vitest';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { STEPS, startCanary, testCanaries } from './canaries.ts';
import { testHelm } from './helm.ts';

describe('opt-in mode', () => {
  const cluster = useSharedOperator('deployments,replicasets,hookruns');

  testHelm(cluster);

  test.concurrent('runs a canary in the deprecated paused form', async () => {
    const app = await startCanary(cluster, 'paused', 'paused', { steps: STEPS }, { replicas: 5 });
    await app.hasPods('web:1=4/4 web:2=1/1');
    await expect(cluster.kubectl('rollout', 'resume', 'deployment/paused')).rejects.toThrow('would recreate');
  });

  testCanaries(cluster, 'annotation');
});
