/**
 * `holdfast rollback`: copies the template of an earlier revision into the spec. The write uses the user's credentials,
 * because the controller never writes templates. The controller then rolls it out like any other edit.
 */
import type { Command } from 'commander';
import type { RolloutKey } from '../activities/rollout/types.ts';
import { workloadTypeOf } from '../activities/workload/kinds.ts';
import { formatErrorLine, UserFacingError } from '../core/errors.ts';
import type { KubernetesClient } from '../kubernetes/client.ts';
import { isApiError } from '../kubernetes/errors.ts';
import type { Patch } from '../kubernetes/patches.ts';
import { deployments, type ResourceType } from '../kubernetes/resource-types.ts';
import { type NamespaceFlags, withCluster } from './cluster.ts';
import { diffLines } from './diff.ts';
import {
  formatHistoryEntry,
  formatWorkloadName,
  type History,
  type HistoryEntry,
  readHistory,
} from './history-data.ts';
import { addClusterOptions, addNamespaceOption, addWorkloadArguments, toTargetArgs } from './options.ts';
import { toYaml } from './output.ts';
import { chooseRollbackTarget, describeRollback } from './rollback-choice.ts';
import { readWorkload } from './rollout-data.ts';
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
      'revision to restore, by number or name (default: the stable revision during a rollout, otherwise the previous revision)',
    )
    .option('--dry-run', 'validate the change with a server-side dry run and print the diff, without saving it')
    .addHelpText('after', EXAMPLES);
  addClusterOptions(addNamespaceOption(command)).action(
    (kind: string, name: string | undefined, flags: RollbackFlags) => rollback(toTargetArgs(kind, name), flags),
  );
}

async function rollback(args: string[], { toRevision, dryRun = false, ...flags }: RollbackFlags): Promise<void> {
  const target = parseWorkloadTarget(args);
  await withCluster(flags, async (client, namespace) => {
    const key = { ...target, namespace };
    const history = await readHistory(client, key);
    const entry = chooseRollbackTarget(history, toRevision);
    const lines = describeRollback(history, entry);
    const difference = diffLines(toYaml(history.workload.spec.template), toYaml(entry.template));
    await patchTemplate(client, key, history, entry, dryRun);
    const action = dryRun ? 'would roll back' : 'rolls back';
    const head = `${formatWorkloadName(history.workload)} ${action} to revision ${formatHistoryEntry(history, entry)}.`;
    process.stdout.write([head, ...lines, ...(dryRun ? ['', difference] : []), ''].join('\n'));
  });
}

/** The patch tests the UID and generation that were read, so it cannot overwrite a concurrent edit. */
async function patchTemplate(
  client: KubernetesClient,
  key: RolloutKey,
  { workload }: History,
  { template }: HistoryEntry,
  dryRun: boolean,
): Promise<void> {
  const { uid, generation } = workload.metadata;
  const patch: Patch = {
    kind: 'json',
    operations: [
      { op: 'test', path: '/metadata/uid', value: uid },
      { op: 'test', path: '/metadata/generation', value: generation },
      { op: 'replace', path: '/spec/template', value: template },
    ],
  };
  try {
    const type: ResourceType = key.kind === 'Deployment' ? deployments : workloadTypeOf(key.kind);
    await client.patch(type, workload.metadata, patch, { dryRun });
  } catch (cause) {
    if (isApiError(cause, 'invalid')) await assertUnchanged(client, key, workload.metadata);
    throw new UserFacingError(`${formatWorkloadName(workload)} was not rolled back: ${formatErrorLine(cause)}`, {
      cause,
    });
  }
}

/**
 * The API server reports a failed JSON Patch test like any other invalid patch, so this reads the workload again.
 * @throws UserFacingError if the workload was edited or recreated.
 */
async function assertUnchanged(
  client: KubernetesClient,
  key: RolloutKey,
  expected: { uid?: string; generation?: number },
): Promise<void> {
  const current = await readWorkload(client, key);
  if (current.metadata.uid === expected.uid && current.metadata.generation === expected.generation) return;
  throw new UserFacingError(
    `${formatWorkloadName(current)} was modified concurrently (generation ${expected.generation}, now ${current.metadata.generation}): nothing was written; review the change and try again`,
  );
}
