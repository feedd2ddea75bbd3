/** `spec.config` under the real Helm. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { expectConfigRollouts } from '../config-maps/delivery-tool.ts';

const CHART = join(import.meta.dirname, 'chart');
const STATUSES = { waiting: 'pending-upgrade', succeeded: 'deployed', failed: 'failed' };

const cluster = useSharedOperator('gamedeployments,pods,configmaps');

test('Helm waits for the rollout of a ConfigMap, and leaves its copies alone', async () => {
  let upgrade: Promise<string>;
  await expectConfigRollouts(cluster, {
    async deliver(objects) {
      const args = ['upgrade', '--install', 'lobby', CHART, '--wait', '--timeout=10m'];
      upgrade = cluster.helm(args, { objects }).catch(String);
    },
    async reports(state) {
      const output = state === 'waiting' ? undefined : await upgrade;
      const { info } = JSON.parse(await cluster.helm(['status', 'lobby', '--output=json']));
      expect(info.status, output).toBe(STATUSES[state]);
    },
    async expectNoDrift() {
      const documents = parseAllDocuments(await cluster.helm(['get', 'manifest', 'lobby']));
      const live = [await cluster.get('configmap/rules'), await cluster.get('gamedeployment/lobby')];
      expect(live).toMatchObject(documents.map((document) => document.toJS()));
    },
  });
});
