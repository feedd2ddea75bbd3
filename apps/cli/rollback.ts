/** `holdfast rollback`: restores the template of an earlier revision, or the earlier version of a Release. */
import type { Command } from 'commander';
import { UserFacingError } from '../../core/errors.ts';
import { formatHistoryEntry } from '../client/revisions/history.ts';
import { rollBack } from '../client/revisions/rollback.ts';
import { warnAboutGitOps } from '../client/workload/gitops.ts';
import { formatWorkloadName } from '../client/workload/view.ts';
import { withCluster } from './cluster.ts';
import { confirmWorlds } from './confirm.ts';
import { addClusterOptions, addNamespaceOption, addWorkloadOrReleaseArguments, toTargetArgs } from './options.ts';
import { printWarnings } from './output.ts';
import { collectClusterContext, type ReleaseRollbackFlags, rollBackRelease } from './release/rollback.ts';
import { parseWorkloadOrRelease } from './targets.ts';

interface RollbackFlags extends ReleaseRollbackFlags {
  toRevision?: string;
}

const EXAMPLES = `
Examples:
  holdfast rollback gd/lobby --reason "lag"        undo the current or most recent rollout
  holdfast rollback gsts/arena --to-revision 2     restore a revision listed by \`holdfast history gsts/arena\`
  holdfast rollback gd/lobby --dry-run             show the change without saving it
  holdfast rollback release/shards --dry-run       list what undoing the current version would restart
  holdfast rollback release/shards --version 2     undo version 2, unless another one has replaced it`;

export function addRollbackCommand(program: Command): void {
  const command = addWorkloadOrReleaseArguments(program.command('rollback'))
    .description(
      'Restores the pod template and the configuration of an earlier revision in a workload, or in all members of a Release.',
    )
    .option(
      '--to-revision <n>',
      'revision to restore, by number or name (default: the stable revision during a rollout, otherwise the one that was stable before it)',
    )
    .option('--version <version>', 'for a Release: the version to undo; refused if another one has replaced it')
    .option(
      '--cluster-context <cluster=context>',
      'for a Release: your kubeconfig context for one of its other clusters (repeatable)',
      collectClusterContext,
    )
    .option(
      '--exclude <name>',
      'for a Release: a cluster, or a member as [<cluster>/]<kind>/<name>, to leave as it is (repeatable)',
      (name: string, earlier: string[] = []) => [...earlier, name],
    )
    .option('--gitops-suspended', 'for a Release: also edit objects of Flux or Argo CD, whose sync you have suspended')
    .option('--reason <text>', 'reason to record with the rollback')
    .option('-y, --yes', 'do not ask before an older version starts on a world')
    .option('--dry-run', 'validate the change with a server-side dry run and print it, without saving it')
    .addHelpText('after', EXAMPLES);
  addClusterOptions(addNamespaceOption(command)).action(
    (kind: string, name: string | undefined, flags: RollbackFlags) => rollback(toTargetArgs(kind, name), flags),
  );
}

async function rollback(args: string[], { toRevision, dryRun = false, ...flags }: RollbackFlags): Promise<void> {
  const { kind, name } = parseWorkloadOrRelease(args);
  if (kind === 'Release') {
    if (toRevision !== undefined)
      throw new UserFacingError('--to-revision does not apply to a Release', { exitCode: 2 });
    return await rollBackRelease(name, { ...flags, dryRun });
  }
  if ((flags.version ?? flags.clusterContext ?? flags.exclude ?? flags.gitopsSuspended) !== undefined)
    throw new UserFacingError(
      '--version, --cluster-context, --exclude and --gitops-suspended apply only to a Release',
      { exitCode: 2 },
    );
  await withCluster(flags, async (client, namespace) => {
    const { history, target, effects, notes, diff, warnings } = await rollBack(
      client,
      { kind, name, namespace },
      {
        toRevision,
        reason: flags.reason,
        dryRun,
        beforeWrite: ({ worlds }) => confirmWorlds(dryRun || flags.yes ? undefined : worlds),
      },
    );
    const action = dryRun ? 'would roll back' : 'rolls back';
    const head = `${formatWorkloadName(history.workload)} ${action} to revision ${formatHistoryEntry(history, target)}.`;
    const difference = diff === undefined ? [] : ['', diff];
    process.stdout.write([head, ...effects, ...notes, ...difference, ''].join('\n'));
    printWarnings([...warnings, ...warnAboutGitOps(history.workload)]);
  });
}
