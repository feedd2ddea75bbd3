/**
 * Real nodes for one suite, with `holdfast install` and a controller that authenticates as its ServiceAccount.
 *
 *     const cluster = useRealNodes({ realNodes: 2, install: ['--exec-hooks'], controller: ['--exec-hooks'] });
 *     test('…', async () => {
 *       await publishGameServer(cluster.stack, 1);
 *       await cluster.apply(gameWorkload('arena'));
 *       await cluster.controller.restart('SIGKILL');
 *     });
 */
import { aroundAll, beforeEach, vi } from 'vitest';
import type { Pod } from '../../crds/kubernetes.ts';
import { type Operator, type OperatorFlags, type OperatorOptions, withOperator } from '../../devstack/operator.ts';
import { type Commands, commandsFor } from '../support/commands.ts';

export type RealNodes = Operator & Commands;

/** `prepare` replaces `install` and `controller`, for flags that depend on the stack. */
export type RealNodesOptions = OperatorFlags & Pick<OperatorOptions, 'realNodes' | 'kubernetes' | 'prepare'>;

/** Call in a `describe` block. The result is filled in before the first hook and test. */
export function useRealNodes({ install, controller, ...overrides }: RealNodesOptions = {}): RealNodes {
  const fixture = {} as RealNodes;
  const options: OperatorOptions = {
    realNodes: 1,
    components: ['temporal'],
    useServiceAccount: true,
    useClusterNetwork: true,
    prepare: async () => ({ install, controller }),
    log: () => {},
    signal: new AbortController().signal,
    userAgent: 'e2e-test',
    ...overrides,
  };
  vi.setConfig({ testTimeout: 420_000, hookTimeout: 900_000 });
  aroundAll((runSuite) =>
    withOperator(options, async (operator) => {
      Object.assign(fixture, operator, commandsFor(operator.stack.env));
      await runSuite();
    }),
  );
  beforeEach(({ onTestFailed }) =>
    onTestFailed(async () => {
      console.log(await fixture.kubectl('get', 'gamedeployments,pods,hookruns,events', '--all-namespaces'));
      console.log(fixture.controller.tail());
    }),
  );
  return fixture;
}

/** The pods with the label `app=<app>`, sorted by name. */
export const podsOf = async ({ get }: Commands, app: string): Promise<Pod[]> =>
  (await get('pods', `--selector=app=${app}`)).items;

/** Signals the main process of a container from its node. SIGKILL simulates a crash. */
export async function signalContainer({ exec }: Commands, pod: Pod, name: string, signal: NodeJS.Signals) {
  const { containerStatuses = [], initContainerStatuses = [] } = pod.status ?? {};
  const { containerID } = [...containerStatuses, ...initContainerStatuses].find((status) => status.name === name)!;
  const kill = ['task', 'kill', `--signal=${signal}`, containerID!.replace('containerd://', '')];
  await exec(`on-${pod.spec!.nodeName}`, ['ctr', '--namespace=k8s.io', ...kill]);
}
