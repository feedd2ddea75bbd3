/** `holdfast status`: follows a rollout, and reports its outcome as an exit code. */
import type { Command } from 'commander';
import { type FollowResult, waitForRollout } from '../client/rollout/follow.ts';
import { formatWorkloadName } from '../client/workload/view.ts';
import { UserFacingError } from '../core/errors.ts';
import { parseDurationMs } from '../core/hooks/duration.ts';
import type { RolloutOutcome } from '../core/outcome/outcome.ts';
import { type NamespaceFlags, withCluster } from './cluster.ts';
import {
  addClusterOptions,
  addNamespaceOption,
  addTemporalOptions,
  addWorkloadArguments,
  type TemporalFlags,
  toTargetArgs,
} from './options.ts';
import { renderSuggestions } from './rollout-suggestions.ts';
import { parseWorkloadTarget } from './targets.ts';
import { optionalTemporalConnector } from './temporal.ts';
import { formatProgressBar, terminalWidth, wrapText } from './terminal.ts';

interface StatusFlags extends NamespaceFlags, TemporalFlags {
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
  0  completed: all pods are updated and available
  1  the workload cannot be read
  2  invalid arguments
  3  paused until a user acts; a timed pause is waited out
  4  failed, aborted, or superseded by another template
  5  timed out; the rollout continues

Examples:
  kubectl apply -f lobby.yaml && holdfast status gd/lobby --timeout 10m
  holdfast resume deploy/web && holdfast status deploy/web`;

export function addStatusCommand(program: Command): void {
  const command = addWorkloadArguments(program.command('status'))
    .description('Follows the rollout of the current template until it completes, pauses or fails.')
    .option('--timeout <duration>', 'how long to wait, such as 90s or 10m; 0 waits without limit', '0')
    .addHelpText('after', HELP);
  addTemporalOptions(addClusterOptions(addNamespaceOption(command))).action(
    (kind: string, name: string | undefined, flags: StatusFlags) => status(toTargetArgs(kind, name), flags),
  );
}

async function status(args: string[], flags: StatusFlags): Promise<void> {
  const target = parseWorkloadTarget(args);
  const timeoutMs = readTimeoutMs(flags.timeout);
  // A closed pipe ends the command early, which must not look like a completed rollout.
  process.exitCode = 1;
  const options = { timeoutMs, onProgress: createProgressPrinter() };
  const result = await withCluster(flags, (client, namespace) =>
    waitForRollout(client, optionalTemporalConnector(flags), { ...target, namespace }, options),
  );
  process.exitCode = ENDINGS[result.outcome.state].exitCode;
  process.stdout.write(`${renderResult(result, flags.temporalNamespace, terminalWidth())}\n`);
}

/** Also accepts a number of seconds, as `holdfast vm` does. */
function readTimeoutMs(text: string): number {
  const ms = parseDurationMs(/^\d+$/.test(text) ? `${text}s` : text);
  if (ms !== undefined) return ms === 0 ? Number.POSITIVE_INFINITY : ms;
  throw new UserFacingError(`--timeout is "${text}": must be a duration such as 90s or 10m`, { exitCode: 2 });
}

/** Prints the progress only when it has changed. */
function createProgressPrinter(): (outcome: RolloutOutcome) => void {
  let printed = '';
  return ({ pods, message }) => {
    const lines = [...(pods ? [formatProgressBar(pods)] : []), wrapText(message, terminalWidth(), pods ? '  ' : '')];
    const text = lines.join('\n');
    if (text !== printed) process.stdout.write(`${text}\n`);
    printed = text;
  };
}

function renderResult(result: FollowResult, temporalNamespace: string | undefined, width: number): string {
  const { workload, outcome, rollout } = result;
  const { state, reason, message, pods } = outcome;
  const subject = `The rollout of ${formatWorkloadName(workload)} ${ENDINGS[state].verb}`;
  if (state === 'progressing') return wrapText(`${subject}. It continues.`, width);
  const summary = state === 'completed' ? `${subject}.` : `${subject} (${reason}): ${message}.`;
  const namespace = temporalNamespace ?? process.env.TEMPORAL_NAMESPACE;
  return [
    pods && formatProgressBar(pods),
    wrapText(summary, width),
    rollout && renderSuggestions({ workload, rollout, temporalNamespace: namespace }, width),
  ]
    .filter(Boolean)
    .join('\n');
}
