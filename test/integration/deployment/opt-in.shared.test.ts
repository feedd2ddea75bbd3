/** `--deployments=opt-in`, next to the native controller. */
import { describe } from 'vitest';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { testCanaries } from './canaries.ts';
import { testHelm } from './helm.ts';

describe('opt-in mode', () => {
  const cluster = useSharedOperator('deployments,replicasets,hookruns');

  testHelm(cluster);

  testCanaries(cluster);
});
