/** `holdfast status`: follows a rollout or a Release, and reports its outcome as an exit code. */

import type { Command } from 'commander';
import { UserFacingError } from '../../core/errors.ts';
import type { RolloutOutcome } from '../../core/outcome/outcome.ts';
import { printable } from '../../core/util/printable.ts';
import { waitForReadiness } from '../client/compute-node/backup-readiness.ts';
import { type BackupKind, isBackupKind } from '../client/kinds.ts';
import { type ReleaseGoal, waitForRelease } from '../client/release/follow.ts';
import type { ReleaseOutcome } from '../client/release/outcome.ts';
import { waitForRollout } from '../client/rollout/follow.ts';
import { formatWorkloadName, type WorkloadKey } from '../client/workload/view.ts';
import { type BindingFlags, readBinding } from './binding-flags.ts';
import { type NamespaceFlags, withCluster } from './cluster.ts';
import {
  addClusterOptions,
  addNamespaceOption,
  addTemporalOptions,
  type TemporalFlags,
  temporalNamespaceOf,
  toTargetArgs,
  WORKLOAD_HELP,
} from './options.ts';
import { formatMemberBar, renderActions } from './release/page.ts';
import { renderSuggestions } from './rollout-suggestions.ts';
import { warnIfUnserved } from './staleness.ts';
import { parseStatusTarget } from './targets.ts';
import { optionalTemporalConnector } from './temporal.ts';
import { formatProgressBar, terminalWidth, wrapText } from './terminal.ts';
import { readTimeoutMs } from './timeout.ts';

interface StatusFlags extends NamespaceFlags, TemporalFlags, BindingFlags {
  timeout: string;
}

const ENDINGS: Record<RolloutOutcome['state'], { exitCode: number; verb: string }> = {
  completed: { exitCode: 0, verb: 'is complete' },
  paused: { exitCode: 3, verb: 'is paused' },
  failed: { exitCode: 4, verb: 'has failed' },
  progressing: { exitCode: 5, verb: 'did not finish in time' },
};

const HELP = `
Exit codes:
  0  completed: all pods but claimed ones are updated and available, or all stages have passed
  1  the workload or Release cannot be read
  2  invalid arguments
  3  paused until a user acts; a timed pause or a closed window is waited out
  4  failed, aborted, blocked for too long, or superseded by another template or version
  5  timed out; the rollout or release continues

Examples:
  kubectl apply -f lobby.yaml && holdfast status gd/lobby --timeout 10m
  holdfast resume deploy/web && holdfast status deploy/web
  kubectl apply -f shards/ && holdfast status release/shards --version 1.42
  holdfast status release/shards --version 1.42 --stage test
  holdfast status repository/offsite && holdfast get backups`;

export function addStatusCommand(program: Command): void {
  const command = program
    .command('status')
    .argument(
      '<object/name>',
      `${WORKLOAD_HELP}, or release/<name>, backup/<name>, repository/<name> or schedule/<name>`,
    )
    .argument('[name]', 'name of the object, if the first argument is only a kind')
    .description(
      'Follows the rollout of the current template, or the release of the current version, until it completes, pauses or fails. Follows backup/<name>, repository/<name> or schedule/<name> until it is Ready or fails.',
    )
    .option('--version <version>', 'wait for this version of a Release, even if the Release has yet to get it')
    .option('--stage <name>', 'wait only until this stage of a Release has passed')
    .option('--revision <name>', 'wait for the rollout to this revision, even if it has yet to start')
    .option('--timeout <duration>', 'how long to wait, such as 90s or 10m; 0 waits without limit', '0')
    .addHelpText('after', HELP);
  addTemporalOptions(addClusterOptions(addNamespaceOption(command))).action(
    (kind: string, name: string | undefined, flags: StatusFlags) => status(toTargetArgs(kind, name), flags),
  );
}

async function status(args: string[], flags: StatusFlags): Promise<void> {
  const { kind, name } = parseStatusTarget(args);
  if (isBackupKind(kind)) return await followReadiness({ kind, name }, flags);
  const { version, stage, revision } = readBinding(kind, flags);
  const timeoutMs = readTimeoutMs(flags.timeout);
  // A closed pipe ends the command early, which must not look like a completed rollout.
  process.exitCode = 1;
  const ending = await (kind === 'Release'
    ? followRelease(name, flags, { timeoutMs, version, stage })
    : followWorkload({ kind, name }, flags, { timeoutMs, revision }));
  process.exitCode = ENDINGS[ending.outcome.state].exitCode;
  process.stdout.write(`${renderEnding(ending, terminalWidth())}\n`);
}

/** It still waits, because an upgrade that adds the namespace may be under way. */
const withServedCluster: typeof withCluster = (flags, use) =>
  withCluster(flags, async (client, namespace) => {
    await warnIfUnserved(client, namespace);
    return await use(client, namespace);
  });

async function followReadiness({ kind, name }: { kind: BackupKind; name: string }, flags: StatusFlags): Promise<void> {
  const binding = (['version', 'stage', 'revision'] as const).find((flag) => flags[flag] !== undefined);
  if (binding !== undefined) throw new UserFacingError(`--${binding} does not apply to a ${kind}`, { exitCode: 2 });
  const print = createProgressPrinter();
  const goal = { timeoutMs: readTimeoutMs(flags.timeout), onProgress: (message: string) => print(undefined, message) };
  process.exitCode = 1;
  const outcome = await withServedCluster(flags, (client, namespace) =>
    waitForReadiness(client, { kind, namespace, name }, goal),
  );
  process.exitCode = ENDINGS[outcome.state].exitCode;
  const subject = `The ${kind} ${name}`;
  const text =
    outcome.state === 'failed'
      ? renderEnding({ subject, outcome }, terminalWidth())
      : `${subject} is ${outcome.state === 'completed' ? 'Ready' : 'not Ready yet'}.`;
  process.stdout.write(`${text}\n`);
}

interface Ending {
  subject: string;
  outcome: Pick<RolloutOutcome, 'state' | 'reason' | 'message'>;
  bar?: string;
  /** Follows the summary. */
  advice?: string;
}

async function followWorkload(
  target: Omit<WorkloadKey, 'namespace'>,
  flags: StatusFlags,
  goal: { timeoutMs: number; revision?: string },
): Promise<Ending> {
  const print = createProgressPrinter();
  const onProgress = ({ pods, message }: RolloutOutcome): void => print(pods && formatProgressBar(pods), message);
  const { workload, outcome, rollout } = await withServedCluster(flags, (client, namespace) =>
    waitForRollout(client, optionalTemporalConnector(flags), { ...target, namespace }, { ...goal, onProgress }),
  );
  const temporalNamespace = temporalNamespaceOf(flags);
  // The workflow is not asked about a wait for a Release, so that the Release has some seconds to end it.
  const source = outcome.reason === 'PausedByRelease' ? ({ from: 'status', why: '' } as const) : rollout;
  return {
    subject: `The rollout of ${formatWorkloadName(workload)}`,
    outcome,
    bar: outcome.pods && formatProgressBar(outcome.pods),
    advice: source && renderSuggestions({ workload, rollout: source, temporalNamespace }, terminalWidth()),
  };
}

async function followRelease(
  name: string,
  flags: StatusFlags,
  goal: ReleaseGoal & { timeoutMs: number },
): Promise<Ending> {
  const print = createProgressPrinter();
  const onProgress = ({ counts, message }: ReleaseOutcome): void => print(counts && formatMemberBar(counts), message);
  const result = await withServedCluster(flags, (client, namespace) =>
    waitForRelease(client, { namespace, name }, { ...goal, onProgress }),
  );
  const { outcome } = result;
  return {
    subject:
      goal.stage && outcome.state === 'completed'
        ? `Stage ${goal.stage} of the Release ${name}`
        : `The Release ${name}`,
    outcome,
    bar: outcome.counts && formatMemberBar(outcome.counts),
    // The message of a completed release names the members that it has left behind.
    advice:
      outcome.state === 'completed'
        ? wrapText(`${printable(outcome.message)}.`, terminalWidth())
        : renderActions(result, temporalNamespaceOf(flags), terminalWidth()),
  };
}

/** Prints the progress only when it has changed. */
function createProgressPrinter(): (bar: string | undefined, message: string) => void {
  let printed = '';
  return (bar, message) => {
    const text = [...(bar ? [bar] : []), wrapText(printable(message), terminalWidth(), bar ? '  ' : '')].join('\n');
    if (text !== printed) process.stdout.write(`${text}\n`);
    printed = text;
  };
}

function renderEnding({ subject, outcome, bar, advice }: Ending, width: number): string {
  const { state, reason, message } = outcome;
  const sentence = `${subject} ${ENDINGS[state].verb}`;
  if (state === 'progressing') return wrapText(`${sentence}. It continues.`, width);
  const summary = state === 'completed' ? `${sentence}.` : `${sentence} (${reason}): ${printable(message)}.`;
  return [bar, wrapText(summary, width), advice].filter(Boolean).join('\n');
}
