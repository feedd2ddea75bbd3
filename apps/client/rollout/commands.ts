/** Sends the commands of rollouts and Releases to Temporal. They are updates instead of signals, to get a response. */

import type { Client } from '@temporalio/client';
import {
  findIdleRejection,
  needsFailedHook,
  type PodHooks,
  selectPodRuns,
} from '../../../core/commands/idle-command.ts';
import { UserFacingError } from '../../../core/errors.ts';
import type { ReleaseKey } from '../../../core/release/types.ts';
import { describeWrongRevision } from '../../../core/rollout/command-rejections.ts';
import type { CommandInput, RolloutCommand } from '../../../core/rollout/types.ts';
import { isApiError } from '../../../kubernetes/errors.ts';
import { hookRuns, type ObjectRef, pods } from '../../../kubernetes/resource-types.ts';
import { type Channel, COMMAND_ROUTES } from '../../../workflows/command-routes.ts';
import { readMemo } from '../commands/other-cluster.ts';
import { type Connections, requireTemporal, type WithCluster } from '../connections.ts';
import { NoObjectError } from '../errors.ts';
import { sendUpdate } from '../send-update.ts';
import { deleteFailedLoader } from '../workload/deployment.ts';
import type { WorkloadKey } from '../workload/view.ts';

const READ_TIMEOUT_MS = 5_000;

/** Returns what the workflow did. @throws UserFacingError if the command is rejected, times out or finds no workflow. */
export function sendRolloutCommand(
  { withCluster, withTemporal }: Connections,
  key: WorkloadKey | (ReleaseKey & { kind: 'Release' }),
  command: RolloutCommand,
  input: CommandInput,
): Promise<string> {
  return withTemporal(async (connection) => {
    const temporal = requireTemporal(connection);
    const route = COMMAND_ROUTES[key.kind];
    if (route.rolloutId && input.revision !== undefined)
      await requireRevision(temporal, route.rolloutId(key), input.revision);
    const { namespace } = temporal.options;
    if (needsFailedHook(command) && input.pod !== undefined) {
      const hooks = await readPodHooks(withCluster, { namespace: key.namespace, name: input.pod });
      const rejection = hooks && findIdleRejection(command, hooks, key, namespace);
      if (rejection !== undefined) throw new UserFacingError(rejection);
    }
    const channel: Channel = {
      send: (workflowId) => sendUpdate(temporal, command, input, workflowId),
      deleteFailedLoader: () => withCluster((client) => deleteFailedLoader(client, key)),
    };
    const applied = await route.deliver(channel, key, command, input);
    if (applied !== undefined) return applied.message;
    // Unlike the controller, the CLI may have looked in the wrong Temporal namespace.
    throw new NoObjectError(key, {
      message:
        key.kind === 'Release'
          ? `release/${key.name} has no workflow in Temporal namespace ${namespace}: check that it exists in namespace ${key.namespace}`
          : route.describeMissing(key, namespace),
    });
  });
}

/** Only the rollout workflow checks `revision`. Pod hooks and image pulls have other workflows. */
async function requireRevision(temporal: Client, rolloutId: string, revision: string): Promise<void> {
  const open = await readMemo(temporal, rolloutId, 'toRevision').catch((error: unknown) => {
    if (error instanceof Error && error.name === 'WorkflowNotFoundError') return undefined;
    throw error;
  });
  if (open !== revision) throw new UserFacingError(describeWrongRevision(revision, open));
}

/** Undefined if they cannot be read. A command through Temporal needs neither that permission nor the API server. */
const readPodHooks = (withCluster: WithCluster, ref: ObjectRef): Promise<PodHooks | undefined> =>
  withCluster(async (client) => {
    const signal = AbortSignal.timeout(READ_TIMEOUT_MS);
    const pod = await client.get(pods, ref, { signal });
    return { pod, runs: (await client.list(hookRuns, { ...selectPodRuns(pod), signal })).items };
  }).catch(() => undefined);

/** Returns false if the lookup fails, for example because the user may not read pods. */
export const isPodMissing = (withCluster: WithCluster, pod: ObjectRef): Promise<boolean> =>
  withCluster((client) => client.get(pods, pod)).then(
    () => false,
    (error: unknown) => isApiError(error, 'notFound'),
  );
