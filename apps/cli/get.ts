/** `holdfast get`: lists all objects or those of one kind, or describes one object, once or continuously (`--watch`). */

import { setTimeout as delay } from 'node:timers/promises';
import type { Command } from 'commander';
import { formatErrorLine, UserFacingError } from '../../core/errors.ts';
import type { ReleaseKey } from '../../core/release/types.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import type { TemporalOrError } from '../client/connections.ts';
import { findNamespacesOf } from '../client/objects.ts';
import { findStaleness, readFreshness, readFreshnessAndPlayers } from '../client/overview/freshness.ts';
import { readOverview } from '../client/overview/read.ts';
import { TARGET_KINDS } from '../client/overview/types.ts';
import { findMembership } from '../client/release/membership.ts';
import { readReleaseOverview } from '../client/release/overview.ts';
import { readRolloutOverview } from '../client/rollout/overview.ts';
import type { WorkloadKey } from '../client/workload/view.ts';
import { readWarnings } from '../client/workload/warnings.ts';
import { type NamespaceFlags, withCluster } from './cluster.ts';
import { readGuardPage } from './guard-page.ts';
import { readList } from './lists.ts';
import {
  addClusterOptions,
  addNamespaceOption,
  addTemporalOptions,
  type TemporalFlags,
  temporalNamespaceOf,
  toTargetArgs,
} from './options.ts';
import {
  addOutputOption,
  type CliOutput,
  type Format,
  formatOutput,
  type OutputFlags,
  printWarnings,
  readFormat,
} from './output.ts';
import { renderOverview } from './overview-page.ts';
import { toServerData } from './players.ts';
import { renderRelease } from './release/page.ts';
import { renderRollout } from './rollout-page.ts';
import { Screen } from './screen.ts';
import { warnIfStale, warnIfUnserved } from './staleness.ts';
import { isWorkloadOrRelease, parseOverviewKinds, parseTarget, type Target } from './targets.ts';
import { optionalTemporalConnector } from './temporal.ts';
import { listWidth, terminalWidth } from './terminal.ts';

interface GetFlags extends NamespaceFlags, TemporalFlags, OutputFlags {
  watch?: boolean;
  allNamespaces?: boolean;
  selector?: string;
}

const POLL_INTERVAL_MS = 1_000;

const EXAMPLES = `
Examples:
  holdfast get                             list workloads, guards, Releases and VMs, those that need attention first
  holdfast get -l team=core                the same, by label
  holdfast get gd,gsts -n games            the same, for some kinds in one namespace
  holdfast get gd/lobby                    show the steps, pods and conditions of a rollout
  holdfast get gamedeployment lobby -w     watch the same rollout
  holdfast get gamedeployments -A          list GameDeployments in all namespaces
  holdfast get gd/lobby -A                 show each GameDeployment named lobby, in any namespace
  holdfast get gsts/arena                  show the rollout of a GameStatefulSet
  holdfast get release/shards              show the stages of a Release, and what it waits for
  holdfast get releases                    list Releases
  holdfast get playerguards                list PlayerGuards with their players
  holdfast get playerguard/world           show each server of a guard, and what waits for it
  holdfast get hooks                       list HookRuns with their metric, last value and next measurement
  holdfast get hook/drain-lobby-0          show a HookRun with its recent measurements
  holdfast get hooks -n games -o json      list HookRuns as JSON
  holdfast get imageloaders                list ImageLoaders with their progress
  holdfast get computenodes                list VMs
  holdfast get vm/db-1                     show a VM with its placement and conditions
  holdfast get disks                       list the retained and orphaned disks of VMs
  holdfast get backups                     list the backups of VMs with their progress
  holdfast get repositories                list backup repositories with their last verification
  holdfast get schedules                   list backup schedules with their last and next run`;

export function addGetCommand(program: Command): void {
  const command = program
    .command('get')
    .description(
      'Shows the rollout of a workload, the servers of a PlayerGuard, the stages of a Release, the measurements of a HookRun or the state of a VM or a disk. Without a name, lists all objects of the kind. Without a kind, lists the workloads, PlayerGuards, Releases and VMs of all namespaces that you can read, starting with those that need attention.',
    )
    .argument(
      '[kind[/name]]',
      'gamedeployment (gd), gamestatefulset (gsts), deployment (deploy), playerguard (guard), release, hookrun (hook, hr), imageloader, computenode (vm), computedisk (disk), computenodebackup (backup), computebackuprepository (repository) or computebackupschedule (schedule), optionally followed by /<name>',
    )
    .argument('[name]', 'name of the object, if the first argument is only a kind')
    .option('-w, --watch', 'keep running and refresh the output when it changes')
    .option(
      '-A, --all-namespaces',
      'look in all namespaces; a name shows every object that has it, in JSON and YAML as a list if there are several',
    )
    .option('-l, --selector <labels>', 'list only objects that match this label selector, such as team=core')
    .addHelpText('after', EXAMPLES);
  addTemporalOptions(addClusterOptions(addNamespaceOption(addOutputOption(command)))).action(
    (kind: string | undefined, name: string | undefined, flags: GetFlags) =>
      name === undefined && (kind === undefined || kind === 'all' || kind.includes(','))
        ? getOverview(kind, flags)
        : get(toTargetArgs(kind ?? '', name), flags),
  );
}

/** With kinds, the namespace is chosen as by kubectl. Without, trouble elsewhere must not go unseen. */
async function getOverview(kindsArg: string | undefined, flags: GetFlags): Promise<void> {
  const format = readFormat(flags);
  const kinds = kindsArg === undefined || kindsArg === 'all' ? TARGET_KINDS : parseOverviewKinds(kindsArg);
  await withCluster(flags, async (client, ownNamespace) => {
    const isBare = kindsArg === undefined && flags.namespace === undefined && !flags.allNamespaces;
    const namespace = isBare || flags.allNamespaces ? undefined : ownNamespace;
    const read = async (): Promise<CliOutput> => {
      const selection = { namespace, labelSelector: flags.selector };
      const overview = await readOverview(client, kinds, selection, isBare ? ownNamespace : undefined);
      return renderOverview(overview, { nowMs: Date.now(), width: listWidth() });
    };
    await show(read, flags, format);
  });
}

async function get(args: string[], flags: GetFlags): Promise<void> {
  const format = readFormat(flags);
  const target = parseTarget(args);
  if (target.name !== undefined && flags.selector !== undefined)
    throw new UserFacingError('--selector cannot be combined with a name', { exitCode: 2 });
  await withCluster(flags, async (client, namespace) => {
    const { kind, name } = target;
    // The controller has lost its Role in such a namespace, so a guard keeps the status `Protected`.
    if (kind === 'PlayerGuard' && !flags.allNamespaces) await warnIfUnserved(client, namespace);
    if (name === undefined || !(isWorkloadOrRelease(kind) || kind === 'PlayerGuard')) {
      const selection = { namespace: flags.allNamespaces ? undefined : namespace, labelSelector: flags.selector };
      return await show(() => readList(client, target, selection), flags, format);
    }
    const showPages = (readPage: PageReader): Promise<void> => {
      const read = flags.allNamespaces ? inAllNamespaces(client, { kind, name }, readPage) : readPage;
      return show(() => read(namespace), flags, format);
    };
    if (kind === 'PlayerGuard') return await showPages((each) => readGuardPage(client, { namespace: each, name }));
    if (kind === 'Release') return await showPages((each) => readReleasePage(client, { namespace: each, name }, flags));
    await optionalTemporalConnector(flags)((temporal) =>
      showPages((each) => readRolloutPage(client, temporal, { kind, namespace: each, name }, flags)),
    );
  });
}

type PageReader = (namespace: string) => Promise<CliOutput>;

/** The data of a single match is no list, as without `-A`. A user who may not search gets their own namespace. */
function inAllNamespaces(client: KubernetesClient, { kind, name }: Required<Target>, readPage: PageReader): PageReader {
  let maySearch = true;
  return async (ownNamespace) => {
    if (!maySearch) return await readPage(ownNamespace);
    const namespaces = await findNamespacesOf(client, kind, name).catch((error: unknown) => {
      if (!isApiError(error, 'forbidden')) throw error;
      maySearch = false;
      printWarnings([`you may not search all namespaces; looking only in ${ownNamespace}`]);
      return [ownNamespace];
    });
    const pages = await Promise.all(namespaces.map(readPage));
    const data = pages.map((page) => page.data);
    return { text: pages.map(({ text }) => text).join('\n\n'), data: data.length === 1 ? data[0] : data };
  };
}

async function readRolloutPage(
  client: KubernetesClient,
  temporal: TemporalOrError,
  key: WorkloadKey,
  flags: GetFlags,
): Promise<CliOutput> {
  const freshness = readFreshnessAndPlayers(client, key.namespace);
  const loaded = await readRolloutOverview(client, temporal, key, freshness);
  const { workload, description, rollout, revisions, commands, claims, addresses, otherImages } = loaded;
  const { row, steps, servers, phases, playerWait } = description;
  const warnings = await readWarnings(client, workload, Date.now());
  const data = {
    ...{ ...key, generation: workload.metadata.generation, replicas: workload.spec.replicas },
    ...{ state: row.status, steps, playerWait, rollout, revisions, commands, claims, addresses, otherImages },
    players: row.players,
    matches: loaded.matches,
    ...(servers && toServerData(servers)),
    serverPhases: phases && Object.fromEntries(phases),
    ...{ release: findMembership(workload, rollout), warnings, status: workload.status, stale: row.stale },
  };
  const overview = { ...loaded, warnings, temporalNamespace: loaded.temporalNamespace ?? flags.temporalNamespace };
  return { text: warnIfStale(renderRollout(overview, Date.now(), terminalWidth()), workload, await freshness), data };
}

async function readReleasePage(client: KubernetesClient, key: ReleaseKey, flags: GetFlags): Promise<CliOutput> {
  const [overview, freshness] = await Promise.all([readReleaseOverview(client, key), readFreshness(client)]);
  const { release, outcome, commands } = overview;
  const { kind, metadata, spec, status } = release;
  const stale = findStaleness(freshness, release);
  const data = {
    kind,
    ...key,
    generation: metadata.generation,
    version: spec.version,
    outcome,
    commands,
    status,
    stale,
  };
  const temporalNamespace = temporalNamespaceOf(flags);
  const page = renderRelease(overview, { nowMs: Date.now(), width: terminalWidth(), temporalNamespace });
  return { text: warnIfStale(page, release, freshness), data };
}

/** Prints once, or with `--watch` until interrupted. A read that fails while watching is reported and retried. */
async function show(read: () => Promise<CliOutput>, { watch }: GetFlags, format: Format): Promise<void> {
  let output = await read();
  if (watch !== true) {
    process.stdout.write(formatOutput(output, format));
    return;
  }
  const print = process.stdout.isTTY ? createScreenPrinter(format) : createLogPrinter(format);
  for (print(output); ; print(output)) {
    await delay(POLL_INTERVAL_MS);
    output = await read().catch((error: unknown) => ({ text: `holdfast: ${formatErrorLine(error)}`, data: null }));
  }
}

type Printer = (next: CliOutput) => void;

/** Redraws the terminal on every poll, so that ages stay current. */
function createScreenPrinter(format: Format): Printer {
  const screen = new Screen();
  return (next) => screen.show(formatOutput(next, format).replace(/\n$/, ''));
}

/** For files and pipes: appends the output only when it has changed. */
function createLogPrinter(format: Format): Printer {
  let last = '';
  return (next) => {
    // Compare the data, because the text contains ages that change on every poll.
    const current = next.data === null ? next.text : JSON.stringify(next.data);
    if (current !== last) process.stdout.write(`${last === '' ? '' : '\n'}${formatOutput(next, format)}`);
    last = current;
  };
}
