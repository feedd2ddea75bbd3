/** `holdfast rollback`: restores the template of an earlier revision, or the earlier version of a Release. */
import type { Command } from 'commander';
import { UserFacingError } from '../../core/errors.ts';
import { formatHistoryEntry } from '../client/revisions/history.ts';
import { rollBack } from '../client/revisions/rollback.ts';
import { warnAboutGitOps } from '../client/workload/gitops.ts';
import { formatWorkloadName } from '../client/workload/view.ts';
import { withCluster } from './cluster.ts';
import { confirmWorlds } from './confirm.ts';
import { addClusterOptions, addNamespaceOption, toTargetArgs, WORKLOAD_HELP } from './options.ts';
import { printWarnings } from './output.ts';
import { collectClusterContext, type ReleaseRollbackFlags, rollBackRelease } from './release/rollback.ts';
import { parseRollbackTarget } from './targets.ts';
import { addWaitOptions, type WaitFlags } from './worlds/follow.ts';
import { rollBackWithWorlds } from './worlds/rollback.ts';

interface RollbackFlags extends ReleaseRollbackFlags, WaitFlags {
  toRevision?: string;
  withWorlds?: boolean;
}

const EXAMPLES = `
Examples:
  holdfast rollback gd/lobby --reason "lag"        undo the current or most recent rollout
  holdfast rollback gsts/arena --to-revision 2     restore a revision listed by \`holdfast history gsts/arena\`
  holdfast rollback gd/lobby --dry-run             show the change without saving it
  holdfast rollback gsts/arena --with-worlds       also return its worlds to that revision's last backups
  holdfast rollback guard/minecraft --with-worlds  return a chart's worlds, and print the \`helm rollback\` to run
  holdfast rollback release/shards --dry-run       list what undoing the current version would restart
  holdfast rollback release/shards --version 2     undo version 2, unless another one has replaced it`;

export function addRollbackCommand(program: Command): void {
  const command = program
    .command('rollback')
    .argument('<target/name>', `${WORKLOAD_HELP}, release/<name>, or with --with-worlds playerguard/<name>`)
    .argument('[name]', 'its name, if the first argument is only a kind')
    .description(
      'Restores the pod template and the configuration of an earlier revision in a workload, or in all members of a Release.',
    )
    .option(
      '--to-revision <n>',
      'revision to restore, by number or name (default: the stable revision during a rollout, otherwise the one that was stable before it)',
    )
    .option('--with-worlds', "also restore each world's last backup of that revision; needs backupOnStop")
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
    .option('-y, --yes', 'do not ask before an older version starts on a world, or a world is restored')
    .option('--dry-run', 'validate the change with a server-side dry run and print it, without saving it')
    .addHelpText('after', EXAMPLES);
  addClusterOptions(addNamespaceOption(addWaitOptions(command, 'with --with-worlds: '))).action(
    (kind: string, name: string | undefined, flags: RollbackFlags) => rollback(toTargetArgs(kind, name), flags),
  );
}

const invalid = (message: string): Error => new UserFacingError(message, { exitCode: 2 });

async function rollback(args: string[], { toRevision, dryRun = false, ...flags }: RollbackFlags): Promise<void> {
  const { kind, name } = parseRollbackTarget(args);
  if (flags.withWorlds && (kind === 'Release' || kind === 'Deployment'))
    throw invalid(
      `--with-worlds does not apply to a ${kind}: name a gamestatefulset, a gamedeployment or a playerguard`,
    );
  if (!flags.withWorlds && (flags.timeout !== undefined || !flags.wait))
    throw invalid('--timeout and --no-wait need --with-worlds: `holdfast status` follows a rollback');
  if (kind === 'Release') {
    if (toRevision !== undefined) throw invalid('--to-revision does not apply to a Release');
    return await rollBackRelease(name, { ...flags, dryRun });
  }
  if ((flags.version ?? flags.clusterContext ?? flags.exclude ?? flags.gitopsSuspended) !== undefined)
    throw invalid('--version, --cluster-context, --exclude and --gitops-suspended apply only to a Release');
  if (flags.withWorlds && kind !== 'Deployment')
    return await rollBackWithWorlds({ kind, name }, { ...flags, toRevision, dryRun });
  if (kind === 'PlayerGuard')
    throw invalid(
      'A PlayerGuard has no template: add --with-worlds to restore its worlds, or use `helm rollback` or `kubectl rollout undo` for the version alone',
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
