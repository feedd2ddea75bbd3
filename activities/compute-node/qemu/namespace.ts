/** What a namespace needs before a pod with an agent's ServiceAccount can run in it. */

import { OPT_OUT_LABEL } from '../../../core/pods/pod-security.ts';
import { AGENT_ACCOUNT } from '../../../core/restic/names.ts';
import { truncateList } from '../../../core/util/truncate.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { ensure } from '../../../kubernetes/idempotent-writes.ts';
import { namespaces, serviceAccounts } from '../../../kubernetes/resource-types.ts';
import { ensureBoundAccount } from '../../bound-account.ts';
import { StepError } from '../../step-runner.ts';
import { listLockedOutWorkloads } from './locked-out.ts';

const MAX_NAMED = 10;

async function hasOptedOut(client: KubernetesClient, name: string): Promise<boolean> {
  try {
    return (await client.get(namespaces, { name })).metadata.labels?.[OPT_OUT_LABEL] === 'true';
  } catch (error) {
    // A member cluster of 0.9 grants no such read.
    if (isApiError(error, 'forbidden')) return false;
    throw error;
  }
}

/** The agents' account turns the policy on. @throws StepError if that is yet to happen, and would lock workloads out. */
async function checkNeighbors(client: KubernetesClient, namespace: string): Promise<void> {
  // The controller may create ServiceAccounts, but not read them.
  const metadata = { namespace, name: AGENT_ACCOUNT };
  if ((await ensure(client, serviceAccounts, { metadata }, { dryRun: true })) === undefined) return;
  const names = (await hasOptedOut(client, namespace)) ? [] : await listLockedOutWorkloads(client, namespace);
  if (names.length === 0) return;
  throw new StepError({
    reason: 'WouldBlockPods',
    message: `The first VM or backup repository limits namespace ${namespace} to the Pod Security level baseline, so the pods of ${truncateList(names, MAX_NAMED)} could not start again. Use another namespace, or change these workloads. An administrator can allow such pods, which can read VM disks, with: kubectl label namespace ${namespace} ${OPT_OUT_LABEL}=true`,
  });
}

/** Binds the account to the ClusterRole of the same name. @throws StepError if that would lock workloads out. */
export const prepareNamespace = (
  client: KubernetesClient,
  namespace: string,
  account: string = AGENT_ACCOUNT,
): Promise<void> =>
  inNamespace(client, namespace, async () => {
    if (account === AGENT_ACCOUNT) await checkNeighbors(client, namespace);
    await ensureBoundAccount(client, namespace, account);
  });

/** A member cluster may not have the namespace yet. */
export async function inNamespace(
  client: KubernetesClient,
  namespace: string,
  create: () => Promise<unknown>,
): Promise<void> {
  try {
    await create();
  } catch (error) {
    if (!isApiError(error, 'notFound')) throw error;
    await ensure(client, namespaces, { metadata: { name: namespace } });
    await create();
  }
}
