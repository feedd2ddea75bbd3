/** `holdfast rollback`: restores the template of an earlier revision. */
import type { Command } from 'commander';
import { diffLines } from '../client/revisions/diff.ts';
import { formatHistoryEntry } from '../client/revisions/history.ts';
import { rollBack } from '../client/revisions/rollback.ts';
import { formatWorkloadName } from '../client/workload/view.ts';
import { toYaml } from '../client/yaml.ts';
import { type NamespaceFlags, withCluster } from './cluster.ts';
import { addClusterOptions, addNamespaceOption, addWorkloadArguments, toTargetArgs } from './options.ts';
import { printWarnings } from './output.ts';
import { parseWorkloadTarget } from './targets.ts';

interface RollbackFlags extends NamespaceFlags {
  toRevision?: string;
  dryRun?: boolean;
}

const EXAMPLES = `
Examples:
  holdfast rollback gd/lobby                       undo the current or most recent rollout
  holdfast rollback gsts/arena --to-revision 2     restore a revision listed by \`holdfast history gsts/arena\`
  holdfast rollback gd/lobby --dry-run             show the change without saving it`;

export function addRollbackCommand(program: Command): void {
  const command = addWorkloadArguments(program.command('rollback'))
    .description('Restores the pod template of an earlier revision in the spec of a workload.')
    .option(
      '--to-revision <n>',
      'revision to restore, by number or name (default: the stable revision during a rollout, otherwise the last one that completed before it)',
    )
    .option('--dry-run', 'validate the change with a server-side dry run and print the diff, without saving it')
    .addHelpText('after', EXAMPLES);
  addClusterOptions(addNamespaceOption(command)).action(
    (kind: string, name: string | undefined, flags: RollbackFlags) => rollback(toTargetArgs(kind, name), flags),
  );
}

async function rollback(args: string[], { toRevision, dryRun = false, ...flags }: RollbackFlags): Promise<void> {
  const workload = parseWorkloadTarget(args);
  await withCluster(flags, async (client, namespace) => {
    const { history, target, effects, warnings } = await rollBack(
      client,
      { ...workload, namespace },
      { toRevision, dryRun },
    );
    const action = dryRun ? 'would roll back' : 'rolls back';
    const head = `${formatWorkloadName(history.workload)} ${action} to revision ${formatHistoryEntry(history, target)}.`;
    const difference = dryRun ? ['', diffLines(toYaml(history.workload.spec.template), toYaml(target.template))] : [];
    process.stdout.write([head, ...effects, ...difference, ''].join('\n'));
    printWarnings(warnings);
  });
}
