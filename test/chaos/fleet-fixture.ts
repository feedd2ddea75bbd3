/** A stack for one fleet, with a scheduler for its host ports. */
import { onTestFinished } from 'vitest';
import { createKubernetesClient, type KubernetesClient } from '../../kubernetes/client.ts';
import { createAccount } from '../integration/commands/accounts.ts';
import { Installation } from '../integration/workers/installation.ts';
import { runAllocator, type TestAllocator } from '../support/allocator.ts';
import { readAuditLog } from '../support/audit/audit-log.ts';
import { type ClaimAudit, checkClaims } from '../support/audit/claims.ts';
import { eventually } from '../support/eventually.ts';
import { type OperatorFixture, useOperator } from '../support/operator.ts';

const CLAIMANT = 'claimant';

export const useFleetOperator = (nodes: number): OperatorFixture =>
  useOperator(
    { components: ['kube-controller-manager', 'kube-scheduler', 'kwok', 'temporal'], nodes },
    'gamedeployments',
  );

/** Returns clients of a ServiceAccount that has only the role `holdfast-claimant`. */
export async function connectClaimants({ stack }: OperatorFixture, count: number): Promise<KubernetesClient[]> {
  const { kubeconfig } = await createAccount(new Installation(stack), CLAIMANT, 'holdfast-claimant');
  return Array.from({ length: count }, () => {
    const client = createKubernetesClient({ kubeconfigPath: kubeconfig, userAgent: CLAIMANT, fieldManager: CLAIMANT });
    onTestFinished(() => client.close());
    return client;
  });
}

/** Starts a replica of the allocator on each of these clients from `connectClaimants`. */
export async function startAllocators(
  { kubectl }: OperatorFixture,
  clients: KubernetesClient[],
): Promise<TestAllocator[]> {
  const user = `system:serviceaccount:default:${CLAIMANT}`;
  await kubectl('create', 'role', 'leases', '--resource=leases', '--verb=get,list,create,patch,delete');
  await kubectl('create', 'rolebinding', 'leases', '--role=leases', `--user=${user}`);
  await eventually('Leases are allowed', () => kubectl('auth', 'can-i', 'create', 'leases', `--as=${user}`));
  const flags = { namespaces: 'default', 'lease-namespace': 'default' };
  const allocators = await Promise.all(clients.map((client) => runAllocator(client, flags)));
  for (const allocator of allocators) onTestFinished(() => allocator[Symbol.asyncDispose]());
  return allocators;
}

export const auditClaims = async ({ stack }: OperatorFixture): Promise<ClaimAudit> =>
  checkClaims(await readAuditLog(stack.auditLogPath), CLAIMANT);
