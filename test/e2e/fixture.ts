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

import { afterAll, describe } from 'vitest';
import type { Pod } from '../../crds/kubernetes.ts';
import type { OperatorFlags, OperatorOptions } from '../../tools/devstack/operator.ts';
import type { Commands } from '../support/commands.ts';
import { type OperatorFixture, useOperator } from '../support/operator.ts';

export type RealNodes = OperatorFixture;

/** `prepare` replaces `install` and `controller`, for flags that depend on the stack. */
type RealNodesOptions = OperatorFlags &
  Pick<OperatorOptions, 'realNodes' | 'strict' | 'kubernetes' | 'components' | 'prepare'>;

/** Call in a `describe` block. The result is filled in before the first hook and test. */
export function useRealNodes({ install, controller, ...overrides }: RealNodesOptions = {}): RealNodes {
  const prepare = async () => ({ install, controller });
  const options = { realNodes: 1, components: ['temporal'], useClusterNetwork: true, prepare, ...overrides } as const;
  return useOperator(options, 'gamedeployments,pods,hookruns,events');
}

/** Defines a suite on a shared cluster, and then removes what it leaves. The nodes keep the images that they pulled. */
export function describeGames(name: string, cluster: RealNodes, defineTests: (cluster: RealNodes) => void): void {
  describe(name, () => {
    afterAll(() => clearNamespace(cluster));
    defineTests(cluster);
  });
}

export async function clearNamespace({ kubectl, stack }: RealNodes): Promise<void> {
  stack.realCluster().registry.throttle(Number.POSITIVE_INFINITY);
  await kubectl('delete', 'gamedeployments,gamestatefulsets,imageloaders,hookruns', '--all');
  await kubectl('delete', 'pods,pvc,secrets,limitranges,resourcequotas', '--all', '--now');
  await kubectl('delete', 'services', '--field-selector=metadata.name!=kubernetes');
  await kubectl('label', 'namespace/default', 'pod-security.kubernetes.io/enforce-');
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
