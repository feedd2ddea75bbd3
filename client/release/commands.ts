/** Sends `resume` and the other commands to the workflow of a Release, as updates. */
import { UserFacingError } from '../../core/errors.ts';
import type { ReleaseKey } from '../../core/release/types.ts';
import type { CommandInput, RolloutCommand } from '../../core/rollout/types.ts';
import { releaseId } from '../../workflows/ids.ts';
import { requireTemporal, type WithTemporal } from '../connections.ts';
import { sendUpdate } from '../send-update.ts';

/** Returns what the workflow did. @throws UserFacingError if the command is rejected, times out or finds no workflow. */
export function sendReleaseCommand(
  withTemporal: WithTemporal,
  key: ReleaseKey,
  command: RolloutCommand,
  input: CommandInput,
): Promise<string> {
  return withTemporal(async (connection) => {
    const temporal = requireTemporal(connection);
    const response = await sendUpdate<string>(temporal, command, input, releaseId(key));
    if (response !== undefined) return response;
    throw new UserFacingError(
      `release/${key.name} has no workflow in Temporal namespace ${temporal.options.namespace}: check that it exists in namespace ${key.namespace}`,
    );
  });
}
