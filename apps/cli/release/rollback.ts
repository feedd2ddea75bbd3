/** `holdfast rollback release/<name>`: lists what the rollback restarts, and then makes the edits. */
import { InvalidArgumentError } from 'commander';
import { boundCommand } from '../../../core/rollout/command-text.ts';
import { truncateList } from '../../../core/util/truncate.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { applyRollback, prepareRollback } from '../../client/release/rollback.ts';
import { describeMatchWaits, listEdited, type RollbackPlan } from '../../client/release/rollback-plan.ts';
import { type NamespaceFlags, withCluster } from '../cluster.ts';
import { confirmWorlds } from '../confirm.ts';
import { printWarnings } from '../output.ts';
import { formatTable } from '../table.ts';

type ClusterContext = [cluster: string, context: string];

export interface ReleaseRollbackFlags extends NamespaceFlags {
  version?: string;
  clusterContext?: ClusterContext[];
  exclude?: string[];
  gitopsSuspended?: boolean;
  reason?: string;
  dryRun?: boolean;
  yes?: boolean;
}

const MAX_NAMED = 3;

export function collectClusterContext(text: string, earlier: ClusterContext[] = []): ClusterContext[] {
  const [, cluster, context] = /^([^=]+)=(.+)$/.exec(text) ?? [];
  if (cluster === undefined || context === undefined) throw new InvalidArgumentError('Expected <cluster>=<context>.');
  return [...earlier, [cluster, context]];
}

export async function rollBackRelease(name: string, flags: ReleaseRollbackFlags): Promise<void> {
  const { version, exclude = [], gitopsSuspended: isGitOpsSuspended = false, dryRun = false } = flags;
  await withRemotes(flags, (remotes) =>
    withCluster(flags, async (client, namespace) => {
      const plan = await prepareRollback(client, { namespace, name }, { version, exclude, isGitOpsSuspended, remotes });
      process.stdout.write(`${formatRollback(plan, dryRun)}\n`);
      printWarnings(plan.warnings);
      if (dryRun) return;
      if (!flags.yes) await confirmWorlds(plan.worlds && 'Older versions would start on those worlds.');
      printWarnings(await applyRollback(client, plan, flags.reason));
      process.stdout.write(`Follow it with \`${boundCommand('status', plan.release, { revision: plan.to })}\`.\n`);
    }),
  );
}

function withRemotes(
  { kubeconfig, clusterContext: [first, ...rest] = [] }: ReleaseRollbackFlags,
  use: (remotes: Map<string, KubernetesClient>) => Promise<void>,
): Promise<void> {
  if (first === undefined) return use(new Map());
  const [cluster, context] = first;
  return withCluster({ kubeconfig, context }, (client) =>
    withRemotes({ kubeconfig, clusterContext: rest }, (remotes) => use(remotes.set(cluster, client))),
  );
}

function formatRollback(plan: RollbackPlan, dryRun: boolean): string {
  const { release, from, to } = plan;
  const subject = `release/${release.metadata.name}`;
  const freeze = release.status?.freeze;
  const resume = boundCommand('resume', release, { revision: to, waitingFor: 'PausedByUser' });
  const hold = freeze ? [`A freeze holds the rollback until \`${resume}\`: ${freeze.message}`] : [];
  if (listEdited(plan).length === 0)
    return [`${subject} is already set back from version ${from} to ${to}: nothing to write.`, ...hold].join('\n');
  const rows = [...Map.groupBy(plan.members, ({ stage }) => release.spec.stages[stage])].map(([stage, members]) => {
    const restarted = members.filter(({ pods }) => pods > 0);
    return [
      stage?.name ?? '(none)',
      `${restarted.length} of ${members.length}`,
      String(restarted.reduce((sum, { pods }) => sum + pods, 0)),
      String(stage?.maxConcurrent ?? 1),
      truncateList(restarted, MAX_NAMED, ({ member }) => member.id),
    ];
  });
  return [
    `${subject} ${dryRun ? 'would roll' : 'rolls'} back from version ${from} to ${to} in this order, without the stages' hooks, pauses and windows.`,
    '',
    formatTable(['STAGE', 'RESTARTS', 'PODS', 'AT ONCE', 'MEMBERS'], rows),
    '',
    ...describeMatchWaits(plan),
    ...hold,
  ].join('\n');
}
