/** Creates the Command for a button. Kubernetes authorizes it, and the controller checks its step and revision. */
import { z } from 'zod';
import { submitCommand } from '../../client/commands/submit.ts';
import { MIGRATION_COMMANDS, POWER_COMMANDS } from '../../core/compute-node/commands.ts';
import { UserFacingError } from '../../core/errors.ts';
import { withoutHints } from '../../core/outcome/status-messages.ts';
import { ROLLOUT_COMMANDS } from '../../core/rollout/types.ts';
import { count, objectName } from '../../crds/primitives.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { COMMAND_TARGETS } from '../../kubernetes/resource-types.ts';
import type { Reply } from '../protocol/api.ts';
import { parseTarget } from './input.ts';

const bodySchema = z.strictObject({
  target: z.unknown(),
  uid: z.string().max(64),
  verb: z.enum([...ROLLOUT_COMMANDS, ...POWER_COMMANDS, ...MIGRATION_COMMANDS]),
  step: count.optional(),
  revision: objectName.optional(),
  reason: z.string().max(1024).optional(),
});

/** Waits for the result. @throws UserFacingError if the body is invalid or the command is not applied, or ApiError. */
export async function sendCommand(client: KubernetesClient, body: unknown): Promise<Reply> {
  const parsed = bodySchema.safeParse(body);
  if (!parsed.success) {
    const [issue] = parsed.error.issues;
    throw new UserFacingError(`${issue?.path.join('.') || 'The request'}: ${issue?.message}`);
  }
  const { target: wanted, uid, ...command } = parsed.data;
  const { namespace, ...target } = parseTarget(wanted);
  // A list, because showing the page needs no `get`.
  const selection = { namespace, fieldSelector: `metadata.name=${target.name}` };
  const { items } = await client.list(COMMAND_TARGETS[target.kind], selection);
  if (items[0]?.metadata.uid !== uid)
    throw new UserFacingError(`The ${target.kind} on screen has been deleted, so nothing was sent`);
  // Withdraws a Command that no controller takes, so that it cannot act long after the click.
  const { message = '' } = await submitCommand(client, { namespace, target, ...command }, async () => true);
  return { message: withoutHints(message) };
}
