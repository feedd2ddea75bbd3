/**
 * Real nodes that run VMs under TCG, with a controller that authenticates as its ServiceAccount.
 *
 *     await withVmOperator({ log, signal, userAgent }, async ({ stack }) => {
 *       const vm = await GuestVm.create(stack, 'db');
 *       await vm.waitForBoot();
 *       await vm.run('uname -r');
 *     });
 */
import { NODE_AGENT_LABEL, SYSTEM_NAMESPACE } from '../../../core/compute-node/names.ts';
import type { Pod } from '../../../crds/kubernetes.ts';
import { type Operator, type OperatorFlags, type OperatorOptions, withOperator } from '../operator.ts';
import { checkPrerequisites, type Prerequisite } from '../prerequisites.ts';
import { REAL_NODE_PREREQUISITES } from '../real-nodes/prerequisites.ts';
import type { Devstack } from '../stack.ts';
import { waitFor } from '../wait.ts';
import { GUEST_PREREQUISITES } from './guest.ts';
import { publishVmImages, VM_IMAGES } from './images.ts';

export const VM_PREREQUISITES: readonly Prerequisite[] = [...REAL_NODE_PREREQUISITES, ...GUEST_PREREQUISITES];

/** Flags of `holdfast install`. */
export const vmInstallFlags = ({ agent, runtime }: { agent: string; runtime: string }): string[] => [
  '--vms',
  `--vm-agent-image=${agent}`,
  `--vm-runtime-image=${runtime}`,
  '--vm-accelerator=tcg',
];

/** Calls `use` once the node agents are ready, and always tears everything down. One node is the default. */
export async function withVmOperator<T>(
  options: Pick<OperatorOptions, 'log' | 'signal' | 'userAgent' | 'audit' | 'kubernetes' | 'realNodes' | 'strict'>,
  use: (operator: Operator) => Promise<T>,
): Promise<T> {
  checkPrerequisites(VM_PREREQUISITES);
  const prepare = async (stack: Devstack): Promise<OperatorFlags> => {
    options.log('preparing the VM images and the guest; the first run takes a few minutes');
    await publishVmImages(stack, options);
    return { install: vmInstallFlags(VM_IMAGES), controller: ['--vms'] };
  };
  const setup = { components: ['temporal'], useServiceAccount: true, prepare } as const;
  const { realNodes = 1 } = options;
  return withOperator({ ...options, ...setup, realNodes }, async (operator) => {
    options.log('waiting for the node agent, which pulls the images and runs a test guest');
    await waitForNodeAgent(operator.stack, realNodes);
    return use(operator);
  });
}

export async function waitForNodeAgent({ api }: Devstack, nodes = 1): Promise<void> {
  const isReady = async (): Promise<boolean> => {
    const { body } = await api('GET', `/api/v1/namespaces/${SYSTEM_NAMESPACE}/pods?labelSelector=${NODE_AGENT_LABEL}`);
    const statuses = (body as { items: Pod[] }).items.map(({ status }) => status);
    if (statuses.filter((status) => status?.containerStatuses?.[0]?.ready).length >= nodes) return true;
    throw new Error(JSON.stringify(statuses));
  };
  await waitFor(isReady, { what: 'readiness of the node agent', intervalMs: 250 });
}
