/** `holdfast audit`: lists what the histories in Temporal record, in order of time. */

import { once } from 'node:events';
import { type Command, Option } from 'commander';
import type { AuditEntry, Retention } from '../../../core/audit/entry.ts';
import { UserFacingError } from '../../../core/errors.ts';
import { requireAuditedKind, selectRuns } from '../../../workers/audit/scope.ts';
import type { AuditRange } from '../../../workers/audit/types.ts';
import { getContextNamespace, hasKubeconfig, type NamespaceFlags } from '../cluster.ts';
import type { PathFlags } from '../command-path.ts';
import { addClusterOptions, addNamespaceOption, addTemporalOptions } from '../options.ts';
import { addOutputOption, type Format, type OutputFlags, readFormat } from '../output.ts';
import { toShellWord } from '../shell-word.ts';
import { parseTarget } from '../targets.ts';
import { type Selection, withAudit } from './paths.ts';
import { type AuditHeader, choosePrinter, describeRetention, type NextPage, type Printer } from './printers.ts';
import { type RangeFlags, readRange } from './range.ts';

interface AuditFlags extends NamespaceFlags, PathFlags, OutputFlags, RangeFlags {
  allNamespaces?: boolean;
  limit?: string;
  pod?: string;
}

interface Request extends Selection {
  flags: AuditFlags;
  format: Format;
  limit: number;
}

const TABLE_LIMIT = 200;
const ENTRIES_PER_WRITE = 1_000;

const EXAMPLES = `
Examples:
  holdfast audit gd/lobby                   the rollouts, commands and hooks of a workload, also a deleted one
  holdfast audit --pod zone-0               what happened to one server
  holdfast audit playerguard/world          the hooks and waits of a guard's pods
  holdfast audit vms --since 7d             what happened to the VMs of the namespace
  holdfast audit -A --since 2026-12-29T18:00 --until 2026-12-30T06:00
                                            one night in the whole cluster, in UTC
  holdfast audit -A -o json > audit.json    everything that Temporal still has

The controller reads a namespace's audit for you, which needs the RBAC verb audit on that namespace, as in the role edit.
With -A, a Temporal flag or no kubeconfig, or if the controller gives no answer, the command reads Temporal directly.
The oldest entry comes first.
The table has one line for a hook that has succeeded. For its measurements, audit hookruns, or use -o json.
Only a name that is marked "verified" is proven. A client of Temporal chooses its own identity.`;

export function addAuditCommand(program: Command): void {
  const command = program
    .command('audit')
    .description(
      'Lists rollouts, commands, hooks and operations on VMs in order of time, including those of deleted objects.',
    )
    .argument(
      '[audited-kind[/name]]',
      'a workload, playerguard, release, hookrun, computenode, computenodebackup or computedisk (default: all)',
    )
    .argument('[name]', 'name of the object, if the first argument is only a kind')
    .option('-A, --all-namespaces', 'audit the whole cluster')
    .option('--pod <name>', 'list only the stops, restarts, hooks and commands of this server')
    .option('--since <time>', 'start at this time, in UTC unless it has an offset, or this long ago, such as 90m or 7d')
    .option('--until <time>', 'end before this time, given like --since')
    .option(
      '--limit <n>',
      `print at most this many entries, or all with 0 (default: ${TABLE_LIMIT} in a table, else all)`,
    )
    .option('--after <position>', 'continue after this entry; each page prints the command for the next')
    .addOption(
      new Option('--via <path>', 'let the controller read, or read Temporal directly').choices([
        'kubernetes',
        'temporal',
      ]),
    )
    .addHelpText('after', EXAMPLES);
  addTemporalOptions(addClusterOptions(addNamespaceOption(addOutputOption(command)))).action(
    async (_kind: unknown, _name: unknown, flags: AuditFlags) => audit(await readRequest(command.args, flags)),
  );
}

const invalid = (message: string): Error => new UserFacingError(message, { exitCode: 2 });

async function readRequest(args: string[], flags: AuditFlags): Promise<Request> {
  const format = readFormat(flags);
  const range = readRange(flags, Date.now());
  const { limit = format === 'table' ? String(TABLE_LIMIT) : '0', allNamespaces } = flags;
  if (!/^\d+$/.test(limit)) throw invalid(`--limit is "${limit}": must be a whole number`);
  const { kind, name } = args.length === 0 ? {} : parseTarget(args);
  const namespace = allNamespaces ? undefined : (flags.namespace ?? (await readDefaultNamespace(flags)));
  const scope = { namespace, kind: requireAuditedKind(kind), name, pod: flags.pod };
  const runs = { ...selectRuns(scope), isSummary: format === 'table' && kind !== 'HookRun' };
  return { flags, scope, runs, range, format, limit: Number(limit) || Number.POSITIVE_INFINITY };
}

const readDefaultNamespace = async (flags: AuditFlags): Promise<string> =>
  (await hasKubeconfig(flags)) ? await getContextNamespace(flags) : 'default';

function audit(request: Request): Promise<void> {
  const { scope, range, format } = request;
  return withAudit(request, async (entries, retention) => {
    const header = toHeader(range, retention);
    const printer = choosePrinter(format, scope.namespace === undefined);
    const { next, isEmpty } = await printPage(request, header, printer, entries);
    if (format !== 'table') return;
    const notices = [
      isEmpty && `No entries${scope.namespace === undefined ? '' : ` in namespace ${scope.namespace}`}.`,
      describeRetention(header),
      next && `There are more entries. For the next page, run:\n  ${next.command}`,
    ];
    process.stderr.write(`${notices.filter(Boolean).join('\n')}\n`);
  });
}

const toTime = (ms: number): string => new Date(ms).toISOString();

const toHeader = ({ sinceMs, untilMs }: AuditRange, kept: Retention | undefined): AuditHeader => ({
  since: sinceMs === undefined ? null : toTime(sinceMs),
  until: untilMs === undefined ? null : toTime(untilMs),
  retention: kept === undefined ? null : { seconds: kept.periodMs / 1000, completeSince: toTime(kept.sinceMs) },
});

/** Nothing is written before the first entries have been read, so an early failure prints only its error. */
async function printPage(
  request: Request,
  header: AuditHeader,
  printer: Printer,
  entries: AsyncIterable<AuditEntry>,
): Promise<{ next: NextPage; isEmpty: boolean }> {
  const unwritten: AuditEntry[] = [];
  let written = 0;
  let next: NextPage = null;
  const flush = async (end = ''): Promise<void> => {
    const isFirst = written === 0;
    written += unwritten.length;
    const body = unwritten.length === 0 ? '' : printer.add(unwritten.splice(0), isFirst);
    if (!process.stdout.write(`${isFirst ? printer.begin(header) : ''}${body}${end}`))
      await once(process.stdout, 'drain');
  };
  let after = '';
  for await (const entry of entries) {
    if (written + unwritten.length === request.limit) {
      next = { after, command: toNextCommand(request, header, after) };
      break;
    }
    after = entry.position;
    if (unwritten.push(entry) === ENTRIES_PER_WRITE) await flush();
  }
  const isEmpty = after === '';
  await flush(printer.end(next, isEmpty));
  return { next, isEmpty };
}

/** `--after` replaces `--since`. A duration in `--until` becomes a time, so that the end does not move. */
function toNextCommand({ flags, scope, format }: Request, { until }: AuditHeader, after: string): string {
  const target = [scope.kind?.toLowerCase(), scope.name].filter(Boolean).join('/');
  const options = Object.entries({
    '-n': scope.namespace,
    '--pod': scope.pod,
    '--until': until,
    '--limit': flags.limit,
    '-o': format === 'table' ? undefined : format,
    '--via': flags.via,
    '--kubeconfig': flags.kubeconfig,
    '--context': flags.context,
    '--temporal-address': flags.temporalAddress,
    '--temporal-namespace': flags.temporalNamespace,
    '--after': after,
  }).flatMap(([flag, value]) => (value ? [flag, toShellWord(value)] : []));
  return ['holdfast audit', target, scope.namespace === undefined && '-A', ...options].filter(Boolean).join(' ');
}
