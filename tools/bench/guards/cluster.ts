/** Sets up the webhooks and the guarded servers of the parts `guards` and `evictions`. */
import { PROTECTED } from '../../../core/guards/status.ts';
import { findCondition } from '../../../core/util/conditions.ts';
import { HOLDFAST_API_VERSION } from '../../../crds/api.ts';
import type { PlayerGuard } from '../../../crds/player-guard.ts';
import { deployments, playerGuards, statefulSets } from '../../../kubernetes/resource-types.ts';
import { installWebhooks } from '../../../test/integration/admission/fixture.ts';
import { renderChart } from '../../../test/integration/install/render-chart.ts';
import { commandsFor } from '../../../test/support/commands.ts';
import type { Operator } from '../../devstack/operator.ts';
import { waitFor } from '../../devstack/wait.ts';
import { SETTLE_TIMEOUT_MS } from '../cluster.ts';
import { runConcurrently } from '../concurrency.ts';
import { startSecondReplica } from '../second-replica.ts';
import { buildCommonSpec, NAMESPACE } from '../workloads.ts';

/** The addresses of simulated pods are made up. This refuses every query, so each server counts as silent. */
export const NO_QUERIES = '--hook-deny=0.0.0.0/0,::/0';

/** A guard that is not enforced costs less. Returns the environment of a controller that relies on the webhooks. */
export async function startWebhooks(operator: Operator): Promise<Record<string, string>> {
  const { stack, controller } = operator;
  const admin = commandsFor(stack.env);
  const chart = await renderChart(admin);
  for (const name of ['holdfast-protection', 'holdfast-finalizers'])
    for (const kind of ['ClusterRole', 'ClusterRoleBinding']) await admin.apply(chart[`${kind}/${name}`]);
  const env = await installWebhooks({ stack, kubectl: (args) => admin.kubectl(...args) }, {}, { enabled: false });
  const { args } = controller.spec;
  await startSecondReplica(operator, {
    name: 'admission',
    args: [...args.slice(0, args.indexOf('controller')), 'admission', NO_QUERIES, '--listen', ''],
    env: { ...controller.spec.env, ...env },
  });
  return { ...controller.spec.env, HOLDFAST_WEBHOOKS: 'true' };
}

/** One guard in `podEvery` has a Deployment with one pod, and the others a StatefulSet without any. */
export async function createGuards({ cluster }: Operator, count: number, podEvery = 2): Promise<void> {
  await runConcurrently(count, async (index) => {
    const metadata = { namespace: NAMESPACE, name: `server-${index}` };
    const spec = buildCommonSpec(metadata.name, Number(index % podEvery === 0));
    if (spec.replicas > 0)
      await cluster.create(deployments, { apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec });
    else await cluster.create(statefulSets, { metadata, spec });
    const players = { protocol: 'A2S', port: 27015, queryWhen: 'StopPending' } as const;
    const guard = { apiVersion: HOLDFAST_API_VERSION, kind: 'PlayerGuard', metadata } as const;
    await cluster.create(playerGuards, { ...guard, spec: { selector: spec.selector, players } });
  });
}

const isProtected = ({ status }: PlayerGuard): boolean =>
  findCondition(status?.conditions, PROTECTED)?.status === 'True';

export async function waitUntilProtected({ cluster }: Operator, count: number, podEvery = 2): Promise<void> {
  const check = async (): Promise<boolean> => {
    const ready = (await cluster.list(playerGuards, { namespace: NAMESPACE })).items.filter(isProtected);
    const withPod = ready.filter(({ status }) => status?.pods === 1);
    if (ready.length === count && withPod.length === Math.ceil(count / podEvery)) return true;
    throw new Error(`${ready.length} are Protected, and ${withPod.length} of them have a pod`);
  };
  await waitFor(check, { what: `${count} Protected guards`, timeoutMs: SETTLE_TIMEOUT_MS, intervalMs: 2_000 });
}
