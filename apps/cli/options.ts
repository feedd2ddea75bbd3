/** Options shared by several commands. Their names follow kubectl and the Temporal CLI. */
import { type Command, InvalidArgumentError } from 'commander';

export interface ClusterFlags {
  kubeconfig?: string;
  context?: string;
}

export interface TemporalFlags {
  temporalAddress?: string;
  temporalNamespace?: string;
}

/** For suggested commands, where no connection tells the namespace. */
export const temporalNamespaceOf = (flags: TemporalFlags): string | undefined =>
  flags.temporalNamespace ?? process.env.TEMPORAL_NAMESPACE;

export function addClusterOptions(command: Command): Command {
  return command
    .option(
      '--kubeconfig <file>',
      'path to the kubeconfig file (default: $KUBECONFIG, ~/.kube/config or the in-cluster service account)',
    )
    .option('--context <name>', 'kubeconfig context to use (default: the current context)');
}

export function addTemporalOptions(command: Command): Command {
  return command
    .option(
      '--temporal-address <host:port>',
      'address of the Temporal frontend (default: $TEMPORAL_ADDRESS or 127.0.0.1:7233)',
    )
    .option(
      '--temporal-namespace <name>',
      'Temporal namespace; each cluster needs its own (default: $TEMPORAL_NAMESPACE or "default")',
    );
}

/** Of `--output`. */
export const FORMATS = ['table', 'json', 'yaml'] as const;

export const WORKLOAD_HELP =
  'the workload, as gamedeployment/<name> (gd/<name>), gamestatefulset/<name> (gsts/<name>) or deployment/<name> (deploy/<name>)';

/** Accepts a workload or a Release as `<kind>/<name>` or `<kind> <name>`. */
export function addWorkloadOrReleaseArguments(command: Command): Command {
  return command
    .argument('<kind/name>', `${WORKLOAD_HELP}, or release/<name>`)
    .argument('[name]', 'name of the workload or Release, if the first argument is only a kind');
}

/** Collects the positional arguments for `parseTarget`. */
export const toTargetArgs = (kind: string, name: string | undefined): string[] =>
  name === undefined ? [kind] : [kind, name];

export function addNamespaceOption(command: Command): Command {
  return command.option(
    '-n, --namespace <name>',
    'Kubernetes namespace (default: the namespace of the kubeconfig context, or "default")',
  );
}

export function parsePort(text: string): number {
  if (/^\d+$/.test(text) && Number(text) <= 65_535) return Number(text);
  throw new InvalidArgumentError('Expected a port from 0 to 65535.');
}
