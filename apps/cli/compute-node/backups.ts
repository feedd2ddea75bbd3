/** `holdfast vm restore`, and `holdfast forget`, which is also `holdfast vm forget`. */
import { type Command, Option } from 'commander';
import { UserFacingError } from '../../../core/errors.ts';
import { subjectOf } from '../../../core/restic/record.ts';
import { printable } from '../../../core/util/printable.ts';
import { DNS_NAME_PATTERN } from '../../../crds/api.ts';
import type { BackupSnapshotStatus } from '../../../crds/compute/backup-snapshot.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { waitForOutcome } from '../../client/compute-node/commands.ts';
import { requestForget, waitUntilForgotten } from '../../client/compute-node/forget.ts';
import {
  applyRestore,
  createRestoreJudge,
  planRestore,
  planRestoreInPlace,
  type RestorePlan,
} from '../../client/compute-node/restore.ts';
import { describePhase } from '../../client/compute-node/status-text.ts';
import { toYaml } from '../../client/yaml.ts';
import { type NamespaceFlags, withCluster } from '../cluster.ts';
import { addClusterOptions, addNamespaceOption } from '../options.ts';
import { printWarnings } from '../output.ts';
import { formatTimeSince } from '../table.ts';
import { parseBackupName } from '../targets.ts';
import { formatInstant } from './backup-columns.ts';
import { addRequestOptions, addTimeoutOption, type RequestFlags, readTimeoutSeconds } from './request.ts';
import { restoreInPlace } from './restore-in-place.ts';

interface WaitFlags extends NamespaceFlags {
  timeout?: string;
  wait: boolean;
}

interface RestoreFlags extends RequestFlags {
  inPlace?: boolean;
  name?: string;
  storageClass?: string;
  dryRun?: boolean;
}

const TIMEOUT_SECONDS = 3600;
const BACKUP_ARGUMENT = 'name of the ComputeNodeBackup';

const RESTORE_HELP = `
With --in-place, the guest shuts down, and boots from new disks. vm undo-restore returns it to the old ones.
Only --in-place sends a command, so only it uses --reason, --by, --via and the Temporal flags.
Ctrl-C and --timeout end only the waiting: the restore continues.

Examples:
  holdfast vm restore db-monday --in-place
  holdfast vm restore db-monday
  holdfast vm restore db-monday --name db-copy --storage-class fast
  holdfast vm restore db-monday --dry-run > db.yaml`;

export function addBackupCommands(parent: Command): void {
  const restore = parent
    .command('restore')
    .description(
      'Creates a VM and its claims from a backup in a repository, or returns a VM to any of its backups. It overwrites no disk.',
    )
    .argument('<backup>', BACKUP_ARGUMENT)
    .addOption(
      new Option('--in-place', 'return the existing VM to the backup').conflicts(['name', 'storageClass', 'dryRun']),
    )
    .option('--name <name>', 'create a copy with this name, and a new UUID and MAC address')
    .option('--storage-class <name>', 'StorageClass of all claims (default: the one that each had)')
    .option('--dry-run', 'check the objects and print them as YAML, without creating them');
  addRequestOptions(restore, `${TIMEOUT_SECONDS}s`)
    .addHelpText('after', RESTORE_HELP)
    .action((backup: string, flags: RestoreFlags) =>
      (flags.inPlace ? runRestoreInPlace : runRestore)(parseBackupName(backup), flags),
    );
  addForgetCommand(parent);
}

export function addForgetCommand(parent: Command): void {
  const forget = parent
    .command('forget')
    .description('Removes a backup and its data from its repository. This cannot be undone.')
    .argument('<backup>', BACKUP_ARGUMENT);
  addTimeoutOption(forget, `${TIMEOUT_SECONDS}s`).option('--no-wait', 'exit as soon as the request is stored');
  addClusterOptions(addNamespaceOption(forget))
    .addHelpText('after', `\nExamples:\n  holdfast ${parent.parent ? 'vm ' : ''}forget db-monday`)
    .action((backup: string, flags: WaitFlags) => runForget(parseBackupName(backup), flags));
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

export function readName(flag: string, text: string | undefined): string | undefined {
  if (text === undefined || new RegExp(DNS_NAME_PATTERN).test(text)) return text;
  throw new UserFacingError(`${flag} is "${text}": must be a lower case DNS name`, { exitCode: 2 });
}

async function runRestore(backup: string, flags: RestoreFlags): Promise<void> {
  const timeoutSeconds = readTimeoutSeconds(flags) ?? TIMEOUT_SECONDS;
  const name = readName('--name', flags.name);
  const storageClass = readName('--storage-class', flags.storageClass);
  await withCluster(flags, async (client, namespace) => {
    const plan = await planRestore(client, { namespace, backup, name, storageClass });
    (flags.dryRun ? process.stderr : process.stdout).write(describePlan(backup, plan));
    printWarnings(plan.warnings);
    if (flags.dryRun) {
      process.stdout.write([...plan.claims, plan.vm].map(toYaml).join('---\n'));
      return;
    }
    const vm = await applyRestore(client, plan, ({ metadata, spec }) => {
      const suffix = spec?.storageClassName ? ` with StorageClass ${spec.storageClassName}` : '';
      print(`persistentvolumeclaim/${metadata.name} created${suffix}`);
    });
    print(`computenode/${vm.metadata.name} created`);
    if (flags.wait) await followRestore(client, vm, timeoutSeconds);
  });
}

async function runRestoreInPlace(backup: string, flags: RestoreFlags): Promise<void> {
  const timeoutSeconds = readTimeoutSeconds(flags) ?? TIMEOUT_SECONDS;
  await withCluster(flags, async (client, namespace) => {
    const { vm, backup: found } = await planRestoreInPlace(client, { namespace, backup });
    const snapshot = found.status?.snapshot;
    if (snapshot !== undefined) print(describeBackup(backup, snapshot));
    if (found.spec.repository === undefined)
      print(`computenodebackup/${backup} is in a claim, and has only the root disk. Data disks keep their data.`);
    await restoreInPlace(client, vm, backup, { flags, timeoutSeconds });
  });
}

function describeBackup(name: string, snapshot: BackupSnapshotStatus): string {
  const { vm, takenAt } = snapshot;
  const subject = subjectOf(snapshot);
  return printable(
    `computenodebackup/${name} has the ${vm ? 'VM' : 'claim'} ${subject.namespace}/${subject.name} (UUID ${subject.uuid}) as of ${formatInstant(takenAt)}, ${formatTimeSince(takenAt, Date.now())} ago.`,
  );
}

function describePlan(backup: string, { snapshot, isCopy }: RestorePlan): string {
  const note = 'The copy gets a new UUID and MAC address, and no podLabels or fixed address.\n';
  return `${describeBackup(backup, snapshot)}\n${isCopy ? note : ''}`;
}

async function followRestore(client: KubernetesClient, vm: ComputeNode, timeoutSeconds: number): Promise<void> {
  const judge = createRestoreJudge(vm);
  let printed = describePhase(vm.status);
  await waitForOutcome(client, vm, {
    failure: `computenode/${vm.metadata.name} was created, but did not start`,
    timeoutSeconds,
    judge(current, waitedMs) {
      const progress = describePhase(current.status);
      if (progress !== printed) print(`  ${progress}`);
      printed = progress;
      return judge(current, waitedMs);
    },
    describe: ({ status }) => `It is ${describePhase(status)}`,
  });
  print(`computenode/${vm.metadata.name} restored`);
}

async function runForget(name: string, flags: WaitFlags): Promise<void> {
  const timeoutSeconds = readTimeoutSeconds(flags) ?? TIMEOUT_SECONDS;
  await withCluster(flags, async (client, namespace) => {
    const request = await requestForget(client, { namespace, name });
    print(describeBackup(name, request.snapshot));
    print(`computenodebackup/${name} forget requested`);
    if (!flags.wait) return;
    await waitUntilForgotten(client, request, timeoutSeconds);
    print(`computenodebackup/${name} forgotten`);
  });
}
