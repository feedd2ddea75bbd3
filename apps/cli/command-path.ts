/** Sends a rollout or VM command: as a Command through Kubernetes, or with `--via temporal` or `--by` directly to Temporal. */
import { type Command, Option } from 'commander';
import { UserFacingError } from '../../core/errors.ts';
import { resumeToken } from '../../core/rollout/command-text.ts';
import { RESUME_ANNOTATION } from '../../core/well-known-keys.ts';
import type { CommandStatus } from '../../crds/command.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { findOtherCluster } from '../client/commands/other-cluster.ts';
import { type CommandRequest, NotSubmittedError, submitCommand } from '../client/commands/submit.ts';
import type { WithTemporal } from '../client/connections.ts';
import { isWorkloadKind } from '../client/kinds.ts';
import { hasKubeconfig, withCluster } from './cluster.ts';
import type { ClusterFlags, TemporalFlags } from './options.ts';
import { temporalConnector } from './temporal.ts';

export interface PathFlags extends ClusterFlags, TemporalFlags {
  via?: 'kubernetes' | 'temporal';
  by?: string;
}

export interface Paths<T> {
  fromCommand(status: CommandStatus): T;
  sendToTemporal(withTemporal: WithTemporal): Promise<T>;
}

export const CHECK_SETTINGS = 'check --context, TEMPORAL_ADDRESS and TEMPORAL_NAMESPACE';

const SUGGEST_TEMPORAL = 'To send it directly to Temporal, under an unverified name, add --via temporal';

const ADDRESS_WITHOUT_PATH =
  '--temporal-address does not choose the cluster of a Command: add --via temporal, or name the cluster with --context';

export function addPathOptions(command: Command): Command {
  const via = 'create a Command, or send an update to Temporal (default: kubernetes)';
  return command
    .option(
      '--by <name>',
      'unverified user name to record; sends the command to Temporal (default there: the local user)',
    )
    .addOption(new Option('--via <path>', via).choices(['kubernetes', 'temporal']));
}

export async function sendCommand<T>(flags: PathFlags, request: CommandRequest, paths: Paths<T>): Promise<T> {
  const { via, by } = flags;
  if (via === 'kubernetes' && by !== undefined)
    throw new UserFacingError('--by cannot be used with --via kubernetes, which records your own name', {
      exitCode: 2,
    });
  const isDirect = via === 'temporal' || by !== undefined;
  // The address may be that of another cluster's Temporal, so the current context is no safe guess.
  if (!isDirect && flags.temporalAddress !== undefined && (via ?? flags.context ?? flags.kubeconfig) === undefined)
    throw new UserFacingError(ADDRESS_WITHOUT_PATH, { exitCode: 2 });
  if (!(await hasKubeconfig(flags))) {
    if (isDirect) return await paths.sendToTemporal(temporalConnector(flags));
    throw new UserFacingError(`There is no kubeconfig, so no Command can be created\n${SUGGEST_TEMPORAL}`);
  }
  return await withCluster({ ...flags, namespace: request.namespace }, async (client) => {
    if (isDirect) return await paths.sendToTemporal(forSameCluster(temporalConnector(flags), client, request));
    try {
      return paths.fromCommand(await submitCommand(client, request));
    } catch (cause) {
      if (!(cause instanceof NotSubmittedError)) throw cause;
      throw new UserFacingError([cause.message, SUGGEST_TEMPORAL, ...suggestAnnotation(request)].join('\n'), { cause });
    }
  });
}

/** Treats a Temporal of another cluster like one that cannot be reached. */
function forSameCluster(withTemporal: WithTemporal, client: KubernetesClient, request: CommandRequest): WithTemporal {
  return (use) =>
    withTemporal(async (temporal) => {
      if (typeof temporal === 'string') return await use(temporal);
      const mismatch = await findOtherCluster(client, temporal, { ...request.target, namespace: request.namespace });
      return await use(mismatch ? `${mismatch}: ${CHECK_SETTINGS}` : temporal);
    });
}

/** The annotation needs neither Commands nor a route to Temporal. */
function suggestAnnotation({ verb, target: { kind, name }, namespace, revision, step }: CommandRequest): string[] {
  if (verb !== 'resume' || !isWorkloadKind(kind) || revision === undefined || step === undefined) return [];
  const annotation = `${RESUME_ANNOTATION}=${resumeToken(revision, step)}`;
  return [
    'An annotation also ends a pause:',
    `  kubectl annotate ${kind.toLowerCase()}/${name} -n ${namespace} --overwrite ${annotation}`,
  ];
}
