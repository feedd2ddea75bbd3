/** `holdfast history`: lists a workload's revisions or shows the template of one, or lists the versions and the log of a Release. */

import type { Command } from 'commander';
import { UserFacingError } from '../../core/errors.ts';
import { listAppliedCommands } from '../client/commands/applied.ts';
import { isUnsettled } from '../client/config-maps/live.ts';
import { UNSETTLED } from '../client/config-maps/restore.ts';
import { toReleaseHistory } from '../client/release/history.ts';
import { readReleaseOverview } from '../client/release/overview.ts';
import { findEntry, readHistory, readLiveHistory } from '../client/revisions/history.ts';
import { readChangedKeys } from '../client/revisions/template-diff.ts';
import type { WorkloadKey } from '../client/workload/view.ts';
import { type NamespaceFlags, withCluster } from './cluster.ts';
import { compareWithSpec, renderHistory, renderRevision } from './history-page.ts';
import { addClusterOptions, addNamespaceOption, addWorkloadOrReleaseArguments, toTargetArgs } from './options.ts';
import {
  addOutputOption,
  type CliOutput,
  formatOutput,
  type OutputFlags,
  printWarnings,
  readFormat,
} from './output.ts';
import { renderReleaseHistory } from './release/history-page.ts';
import { parseWorkloadOrRelease } from './targets.ts';
import { listWidth } from './terminal.ts';

interface HistoryFlags extends NamespaceFlags, OutputFlags {
  revision?: string;
  diff?: boolean;
}

const EXAMPLES = `
Examples:
  holdfast history gd/lobby                      list revisions with pod counts, outcomes, images and causes
  holdfast history deploy/web                    list the ReplicaSets of a Deployment in the same way
  holdfast history gsts/arena --revision 2       show the template of revision 2
  holdfast history gd/lobby --revision 2 --diff  compare revision 2 with spec.template
  holdfast history gd/lobby -o json              print JSON, including the step log of each rollout
  holdfast history release/shards                list the versions of a Release, and its log

CONFIG names each ConfigMap of the revision with the hash of its content.
CHANGE-CAUSE is the workload's annotation kubernetes.io/change-cause. Set it with each edit of the template, or just after.
VERIFIED USER is the Kubernetes user who created the Command. BY comes from the step log, and any client of Temporal can set it.
A Deployment stores no step log, and no outcome of a rollout that Holdfast did not run.
In the log of a Release, VERIFIED is yes if a Command proves the name, and unknown if that Command is no longer kept.`;

export function addHistoryCommand(program: Command): void {
  const command = addWorkloadOrReleaseArguments(program.command('history'))
    .description(
      'Lists the revisions of a workload with their rollout outcomes, or shows the pod template of one revision. For a Release, lists its versions and its log.',
    )
    .option('--revision <n>', 'show the pod template of this revision, given by number or name')
    .option(
      '--diff',
      'with --revision, show the diff from that revision to the current spec.template, and the changed keys of ConfigMaps',
    )
    .addHelpText('after', EXAMPLES);
  addClusterOptions(addNamespaceOption(addOutputOption(command))).action(
    (kind: string, name: string | undefined, flags: HistoryFlags) => history(toTargetArgs(kind, name), flags),
  );
}

async function history(args: string[], flags: HistoryFlags): Promise<void> {
  const format = readFormat(flags);
  const { kind, name } = parseWorkloadOrRelease(args);
  const output = await (kind === 'Release' ? readVersions(name, flags) : readRevisions({ kind, name }, flags));
  process.stdout.write(formatOutput(output, format));
}

function readRevisions(target: Omit<WorkloadKey, 'namespace'>, flags: HistoryFlags): Promise<CliOutput> {
  const { revision, diff = false } = flags;
  if (diff && revision === undefined)
    throw new UserFacingError('--diff needs --revision: the revision to compare with spec.template', { exitCode: 2 });
  return withCluster(flags, async (client, namespace) => {
    const found = await (diff ? readLiveHistory : readHistory)(client, { ...target, namespace });
    if (revision === undefined)
      return renderHistory(found, Date.now(), await listAppliedCommands(client, found.workload), listWidth());
    const entry = findEntry(found, revision);
    if (!diff) return renderRevision(found, entry, false);
    if (isUnsettled(found.workload)) printWarnings([UNSETTLED]);
    return renderRevision(found, entry, true, await readChangedKeys(client, compareWithSpec(entry, found)));
  });
}

function readVersions(name: string, flags: HistoryFlags): Promise<CliOutput> {
  const flag = (['revision', 'diff'] as const).find((each) => flags[each] !== undefined);
  if (flag !== undefined) {
    const message = `--${flag} does not apply to a Release, which has no pod template: name one of its members`;
    throw new UserFacingError(message, { exitCode: 2 });
  }
  return withCluster(flags, async (client, namespace) => {
    const { release, commands } = await readReleaseOverview(client, { namespace, name });
    const data = toReleaseHistory(release, commands);
    return { text: renderReleaseHistory(data, Date.now(), listWidth()), data };
  });
}
