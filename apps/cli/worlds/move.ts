/** `holdfast move`. */
import type { Command } from 'commander';
import { UserFacingError } from '../../../core/errors.ts';
import { printable } from '../../../core/util/printable.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { mergePatch } from '../../../kubernetes/patches.ts';
import { nodes } from '../../../kubernetes/resource-types.ts';
import { assertMayMove, moveWorld } from '../../client/worlds/move.ts';
import { surveyNode } from '../../client/worlds/placement.ts';
import { type NamespaceFlags, withCluster } from '../cluster.ts';
import { confirm } from '../confirm.ts';
import { addClusterOptions, addNamespaceOption } from '../options.ts';
import { printWarnings } from '../output.ts';
import { readTimeoutMs } from '../timeout.ts';
import { print } from './follow.ts';

interface Flags extends NamespaceFlags {
  node: string;
  allNamespaces?: boolean;
  repository?: string;
  timeout: string;
  dryRun?: boolean;
  yes?: boolean;
}

const HELP = `
It cordons the node. Each server stops once its players have left, and starts again on a verified copy. The old volume stays.
Run it again after an interruption or a failure, and it continues. It exits with 1 unless every world that it finds was moved.

Examples:
  holdfast move --node node-1 -A --dry-run
  holdfast move --node node-1 -n games --repository offsite`;

export function addMoveCommand(program: Command): void {
  const command = program
    .command('move')
    .description(
      "Moves the claims of game workloads and guarded workloads off a node's local volumes, through a backup repository. It needs permission to patch PersistentVolumes.",
    )
    .requiredOption('--node <name>', 'the node that the worlds leave')
    .option('-A, --all-namespaces', 'in all namespaces')
    .option(
      '--repository <name>',
      "the ComputeBackupRepository for worlds without backupOnStop (default: the namespace's only one)",
    )
    .option('--timeout <duration>', 'how long to wait, such as 2h; 0 is no limit', '0')
    .option('--dry-run', 'only list the worlds, and check the permissions')
    .option('-y, --yes', 'do not ask');
  addNamespaceOption(addClusterOptions(command))
    .addHelpText('after', HELP)
    .action((flags: Flags) => {
      const timeoutMs = readTimeoutMs(flags.timeout);
      return withCluster(flags, (client, namespace) =>
        run(client, { ...flags, namespace: flags.allNamespaces ? undefined : namespace }, timeoutMs),
      );
    });
}

async function run(client: KubernetesClient, flags: Flags, timeoutMs: number): Promise<void> {
  const { node, moves, refusals } = await surveyNode(client, flags);
  const scope = flags.namespace === undefined ? '' : ` of namespace ${flags.namespace}`;
  if (moves.length + refusals.length === 0) return print(`No known world${scope} is on node ${flags.node}.`);
  for (const { namespace, claim, repository, isBegun } of moves)
    print(`${namespace}/${claim}: ${isBegun ? 'continues its move' : `moves through repository ${repository}`}`);
  printWarnings(refusals.map((each) => printable(each)));
  await assertMayMove(client, moves);
  let staying = refusals.length;
  if (!flags.dryRun && moves.length > 0) {
    const mustCordon = node !== undefined && !node.spec?.unschedulable;
    const warning = `${mustCordon ? `This cordons node ${flags.node}. ` : ''}Each server stops once its players have left, and is down until its world is copied.`;
    if (!flags.yes) await confirm(warning, 'Move these worlds?', 'move them');
    if (mustCordon) {
      await client.patch(nodes, node.metadata, mergePatch({}, { spec: { unschedulable: true } }));
      print(`node/${flags.node} cordoned`);
    }
    const moveOne = async ({ repository, isBegun: _, ...move }: (typeof moves)[number]): Promise<void> => {
      const onProgress = (text: string): void => print(printable(`${move.namespace}/${move.claim}: ${text}`));
      try {
        onProgress(await moveWorld(client, move, { repository, timeoutMs, onProgress }));
      } catch (error) {
        if (!(error instanceof UserFacingError)) throw error;
        staying += 1;
        process.stderr.write(`holdfast: ${printable(`${move.namespace}/${move.claim}: ${error.message}`)}\n`);
      }
    };
    await Promise.all(moves.map(moveOne));
  }
  if (staying > 0)
    throw new UserFacingError(
      `${staying} of ${moves.length + refusals.length} worlds cannot leave node ${flags.node} yet`,
    );
}
