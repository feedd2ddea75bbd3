/** The claims of docs/guides/argo-cd.md, in a running Argo CD. The suites share one stack, and their tests run at once. */
import { beforeAll, describe } from 'vitest';
import { installGatewayApi } from '../../../tools/devstack/gateway/crds.ts';
import { ARGO_CD_PREREQUISITES } from '../../../tools/devstack/gitops/argo-cd.ts';
import { useOperator } from '../../support/operator.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { listOf } from '../release/fixture.ts';
import { testActions } from './actions.suite.ts';
import { testConfig } from './config.suite.ts';
import { testDrift } from './drift.suite.ts';
import { COMPONENTS, readGuideObjects, startWatcher, useArgoCd } from './fixture.ts';
import { testHealth } from './health.suite.ts';
import { testReverts } from './reverts.suite.ts';
import { testTraffic } from './traffic.suite.ts';

const FLAGS = ['--deployments=opt-in'];

describeWith(ARGO_CD_PREREQUISITES, 'Argo CD', () => {
  const prepare = async () => ({ install: FLAGS, controller: FLAGS });
  const cluster = useOperator({ components: COMPONENTS, nodes: 2, prepare }, 'gamedeployments,releases,commands');
  const argo = useArgoCd(cluster);
  beforeAll(async () => {
    await cluster.apply(listOf(readGuideObjects('ClusterRole')));
    await installGatewayApi(cluster.stack);
    await startWatcher(cluster.stack);
  });

  describe.concurrent('reverts', () => testReverts(argo));
  describe.concurrent('self-heal and pruning', () => testDrift(argo));
  describe.concurrent('spec.config', () => testConfig(argo));
  describe.concurrent('health', () => testHealth(argo));
  describe.concurrent('actions', () => testActions(argo));
  describe.concurrent('traffic weights', () => testTraffic(argo));
});
