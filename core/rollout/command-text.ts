/** Formats `holdfast` and `temporal` commands that users can paste from status messages. */
import type { StatusCommands } from '../../crds/waiting.ts';

interface Named {
  kind: string;
  metadata: { namespace?: string; name: string };
}

const DEFAULT_NAMESPACE = 'default';

/** Omits the default namespace, which commands need not name. */
export const nonDefaultNamespace = (temporalNamespace?: string): { temporalNamespace?: string } =>
  temporalNamespace === undefined || temporalNamespace === DEFAULT_NAMESPACE ? {} : { temporalNamespace };

function namespaceFlags(flag: string, namespace?: string): string[] {
  const { temporalNamespace } = nonDefaultNamespace(namespace);
  return temporalNamespace === undefined ? [] : [`${flag} ${temporalNamespace}`];
}

/** Pass these to `holdfastCommand` before other flags. */
export const temporalNamespaceFlags = (namespace?: string): string[] =>
  namespaceFlags('--temporal-namespace', namespace);

/** `temporal workflow describe -w gamedeployment/games/lobby --namespace staging` */
export const temporalCommand = (
  command: string,
  workflowId: string,
  namespace: string | undefined,
  ...flags: string[]
): string =>
  [`temporal workflow ${command} -w ${workflowId}`, ...namespaceFlags('--namespace', namespace), ...flags].join(' ');

/** `holdfast retry gamedeployment/lobby -n games --pod lobby-x7k2p` */
export const holdfastCommand = (command: string, { kind, metadata }: Named, ...flags: string[]): string =>
  [`holdfast ${command} ${kind.toLowerCase()}/${metadata.name} -n ${metadata.namespace ?? 'default'}`, ...flags].join(
    ' ',
  );

/** What the sender of a command has seen. For a Release, `revision` is its version. */
export type Position = Omit<StatusCommands, 'verbs'>;

/** What these do depends on the wait, and one stage of a Release has several. */
const WAIT_ENDING_VERBS: readonly string[] = ['resume', 'skip', 'retry'];

/**
 * A command that is rejected once the object has left `position`, which is usually its `status.commands`:
 * `holdfast resume release/shards -n games --version 2 --stage test`, or `… --revision lobby-7d9f --step 1`.
 */
export function boundCommand(
  command: string,
  object: Named,
  position: (Position & { waitingFor?: string }) | undefined,
  ...flags: string[]
): string {
  const { revision, step, stage, waitingFor } = position ?? {};
  const binding = [
    revision && `${object.kind === 'Release' ? '--version' : '--revision'} ${revision}`,
    stage ? `--stage ${stage}` : step !== undefined && `--step ${step}`,
    object.kind === 'Release' && WAIT_ENDING_VERBS.includes(command) && waitingFor && `--waiting-for ${waitingFor}`,
  ];
  return holdfastCommand(command, object, ...flags, ...binding.flatMap((flag) => flag || []));
}

export interface SignalOptions {
  revision?: string;
  step?: number;
  /** Defaults to `default`. */
  temporalNamespace?: string;
}

/** `temporal workflow signal -w gamedeployment/games/lobby/rollout --name resume --input '{"revision":"lobby-7d9f","step":1}'` */
export function temporalSignalCommand(
  workflowId: string,
  command: string,
  { revision, step, temporalNamespace }: SignalOptions,
): string {
  const input = (revision ?? step) === undefined ? [] : [`--input '${JSON.stringify({ revision, step })}'`];
  return temporalCommand('signal', workflowId, temporalNamespace, `--name ${command}`, ...input);
}

/** The part of a rollout's state that its commands name. `workload` is a workflow ID. */
interface RolloutPosition {
  workload: string;
  toRevision: string;
  stepIndex: number;
  temporalNamespace?: string;
}

/** A `holdfast` command for the rollout's current step, in backticks. */
export function rolloutCommand(
  { workload, toRevision: revision, stepIndex: step, temporalNamespace }: RolloutPosition,
  command: string,
): string {
  const [kind = '', namespace, name = ''] = workload.split('/');
  const flags = temporalNamespaceFlags(temporalNamespace);
  return `\`${boundCommand(command, { kind, metadata: { namespace, name } }, { revision, step }, ...flags)}\``;
}

/** The same as a signal. */
export const rolloutSignal = (
  { workload, toRevision: revision, stepIndex: step, temporalNamespace }: RolloutPosition,
  command: string,
): string => `\`${temporalSignalCommand(`${workload}/rollout`, command, { revision, step, temporalNamespace })}\``;

/** `retry` ships what was just aborted, so it is never the first suggestion. */
export const formatAbortHint = (retry: string): string =>
  `change the template, or start again with ${retry} if the template was not at fault`;

/** The single-use value of the resume annotation for this revision and step. */
export const resumeToken = (revision: string, step: number): string => `${revision}/${step}`;

export const formatWorldsHint = (retry: string, abort: string, rollback?: string): string =>
  `apply a fixed version, start again with ${retry}, ${rollback ? `return the worlds too with \`${rollback}\`, ` : ''}or go back all the same with ${abort}`;
