import { expect, test } from 'vitest';
import { anObject, doctorContext } from '../../../test/support/fixtures/doctor.ts';
import { checkBeforeUninstall } from './uninstall.ts';

test('names a workload whose ConfigMaps are being read, and whose pods use copies', async () => {
  const lobby = anObject('GameDeployment', 'default/lobby', {
    spec: { template: {}, config: [{ configMap: 'rules' }] },
  });
  const results = JSON.stringify(await checkBeforeUninstall(doctorContext([lobby])));
  expect(results).toContain('gamedeployment/lobby -n default may be about to start a rollout');
  expect(results).toContain('no edit of a versioned ConfigMap reaches the pods of gamedeployment/lobby');
});
