/** A stack for one fleet, with a scheduler for its host ports. */
import { onTestFinished } from 'vitest';
import { createKubernetesClient, type KubernetesClient } from '../../kubernetes/client.ts';
import { createAccount } from '../integration/commands/accounts.ts';
import { Installation } from '../integration/workers/installation.ts';
import { readAuditLog } from '../support/audit/audit-log.ts';
import { type ClaimAudit, checkClaims } from '../support/audit/claims.ts';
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

export const auditClaims = async ({ stack }: OperatorFixture): Promise<ClaimAudit> =>
  checkClaims(await readAuditLog(stack.auditLogPath), CLAIMANT);
