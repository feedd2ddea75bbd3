/** Holdfast beside Flux's real controllers. The suites share one cluster, and each test has its own namespace. */
import { afterAll, beforeAll } from 'vitest';
import { SYSTEM_NAMESPACE } from '../../../core/compute-node/names.ts';
import { AGENT_ACCOUNT } from '../../../core/restic/names.ts';
import { vmAccessObjects } from '../../../deploy/manifests/vm-rbac.ts';
import { installGatewayApi } from '../../../tools/devstack/gateway/crds.ts';
import { commandsFor } from '../../support/commands.ts';
import { useOperator } from '../../support/operator.ts';
import { variants } from '../../support/tier.ts';
import { createNodeAgent, runAgents } from '../compute-node/simulated-agents.ts';
import { playGateway } from '../plan/traffic.ts';
import { listOf } from '../release/fixture.ts';
import { type Flux, startFlux } from './app.ts';
import { testConfig } from './config.suite.ts';
import { testEdits } from './edits.suite.ts';
import { testHealth } from './health.suite.ts';
import { testPruning } from './pruning.suite.ts';
import { testCanaryReverts, testReverts } from './revert.suite.ts';
import { testTraffic } from './traffic.suite.ts';

const OPT_IN = '--deployments=opt-in';
const operator = useOperator(
  {
    components: ['kube-controller-manager', 'kube-scheduler', 'kwok', 'temporal'],
    nodes: 1,
    // The simulated VMs need no node agent, so `install` lacks `--vms`, and with it their permissions.
    useServiceAccount: false,
    async prepare({ env }) {
      const account = {
        apiVersion: 'v1',
        kind: 'ServiceAccount',
        metadata: { namespace: SYSTEM_NAMESPACE, name: AGENT_ACCOUNT },
      };
      await commandsFor(env).apply(listOf([...vmAccessObjects(), account]));
      return { install: [OPT_IN], controller: [OPT_IN, '--vms'] };
    },
  },
  'nodes',
);

const flux = {} as Flux;
const stopped = new AbortController();
let agents: Promise<void>;
let stopGateway: (() => Promise<void>) | undefined;

beforeAll(async () => {
  await createNodeAgent(operator.cluster, 'node-1');
  agents = runAgents(operator.cluster, stopped.signal);
  await installGatewayApi(operator.stack);
  stopGateway = playGateway(operator.stack);
  Object.assign(flux, await startFlux(operator));
});

afterAll(async () => {
  stopped.abort();
  await agents;
  await stopGateway?.();
  flux.git?.close();
});

const SUITES = [testCanaryReverts, testReverts, testHealth, testEdits, testPruning, testConfig, testTraffic];
for (const defineTests of variants(SUITES)) defineTests(flux);
