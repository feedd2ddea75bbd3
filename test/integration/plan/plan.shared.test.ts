/** The main path of `holdfast plan`. The full tier has the seeded edits, the other kinds and the other ways to apply. */
import { expect, test } from 'vitest';
import { orderWrites, readAuditLog } from '../../support/audit/audit-log.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { aManifest, applyToTheEnd, markAuditLog, readPodWrites, runPlan } from './fixture.ts';

const cluster = useSharedOperator('gamedeployments,pods');

test('a removed variable is planned as the recreation that follows, and the plan writes nothing', async () => {
  const spec = { replicas: 3, updateStrategy: { type: 'InplaceUpdate', partition: 1 } };
  await applyToTheEnd(cluster, aManifest('lobby', { spec, container: { env: [{ name: 'TOKEN', value: 'hunter2' }] } }));
  const edited = aManifest('lobby', { spec });
  const mark = await markAuditLog(cluster);

  const { code, stdout, stderr } = await runPlan(cluster, edited, '--fail-on=recreate');
  expect(stdout).toContain(
    'gamedeployment/lobby: recreates 2 pods, because containers[game].env cannot change in place',
  );
  expect(stdout).not.toContain('hunter2');
  expect({ code, stderr }).toEqual({ code: 4, stderr: 'holdfast: --fail-on recreate: gamedeployment/lobby\n' });
  const sent = (await readAuditLog(cluster.stack.auditLogPath, cluster.namespace)).filter(
    ({ userAgent }) => userAgent === 'holdfast/dev',
  );
  expect(sent.map(({ verb, objectRef }) => `${verb} ${objectRef?.resource}`)).toEqual([
    'patch gamedeployments',
    'create pods',
  ]);
  expect(orderWrites(sent)).toEqual([]);

  await applyToTheEnd(cluster, edited);
  const { deleted, created, imagePatched } = await readPodWrites(cluster, 'lobby', mark);
  expect(deleted).toEqual([...new Set(stdout.match(/lobby-\w{5}\b/g))].sort());
  expect([deleted.length, created.length, imagePatched.length]).toEqual([2, 2, 0]);
});
