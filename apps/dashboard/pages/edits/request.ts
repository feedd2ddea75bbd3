/**
 * Roll back and Restart edit the spec with the user's credentials, as the CLI does. Each takes two requests. The first is a
 * dry run, whose preview the user reads. The second plans again, and writes only if the preview is still the same.
 * A hash of the templates shows that. The generation would not, because an autoscaler raises it.
 */

import { createHash } from 'node:crypto';
import { z } from 'zod';
import { UserFacingError } from '../../../../core/errors.ts';
import { canonicalJson } from '../../../../core/util/canonical-json.ts';
import type { KubernetesClient } from '../../../../kubernetes/client.ts';
import type { EditPreview, EditReply } from '../../protocol/api.ts';
import { parseBody, parseTarget } from '../input.ts';
import type { Check } from './check.ts';
import { restartServer } from './pod.ts';
import { rollBackRelease } from './release.ts';
import { restartAll, rollBackWorkload } from './workload.ts';
import { rollBackWithWorlds } from './worlds.ts';

const bodySchema = z.strictObject({
  target: z.unknown(),
  uid: z.string().max(64),
  verb: z.enum(['rollback', 'restart']),
  toRevision: z.string().max(253).optional(),
  withWorlds: z.boolean().optional(),
  pod: z
    .string()
    .max(253)
    .regex(/^[a-z0-9][a-z0-9.-]*$/)
    .optional(),
  reason: z.string().max(1024).optional(),
  fingerprint: z.string().max(64).optional(),
});

/** @throws UserFacingError if the body is invalid or the edit is refused, or ApiError. */
export async function sendEdit(client: KubernetesClient, body: unknown): Promise<EditReply> {
  const {
    target,
    uid,
    verb,
    toRevision,
    withWorlds,
    pod,
    reason,
    fingerprint: confirmed,
  } = parseBody(bodySchema, body);
  const key = parseTarget(target);
  const { kind } = key;
  let preview: EditPreview | undefined;
  const check: Check = ({ metadata }, { basis, now, ...shown }) => {
    if (metadata.uid !== uid)
      throw new UserFacingError(`The ${kind} on screen has been deleted, so nothing was written`);
    const fingerprint = createHash('sha256').update(canonicalJson(basis)).digest('base64url');
    if (confirmed !== undefined && confirmed !== fingerprint)
      throw new UserFacingError(`The ${kind} has changed since the preview, so nothing was written. Now: ${now}`);
    preview = { ...shown, fingerprint };
  };
  const options = { check, reason, dryRun: confirmed === undefined };
  const reply = (message: string): EditReply =>
    options.dryRun ? { message: 'Nothing was written', preview } : { message };
  if (withWorlds) {
    if (kind !== 'GameDeployment' && kind !== 'GameStatefulSet' && kind !== 'PlayerGuard')
      throw new UserFacingError(`withWorlds does not apply to a ${kind}`);
    if (verb !== 'rollback' || (toRevision ?? pod) !== undefined)
      throw new UserFacingError('withWorlds needs the verb rollback, without toRevision or pod');
    return reply(await rollBackWithWorlds(client, { ...key, kind }, options));
  }
  if (kind === 'ComputeNode' || kind === 'PlayerGuard' || (kind === 'Release' && verb === 'restart'))
    throw new UserFacingError(`verb ${verb} does not apply to a ${kind}`);
  if (pod !== undefined && verb !== 'restart') throw new UserFacingError(`verb ${verb} does not apply to a pod`);
  if (kind === 'Release') return reply(await rollBackRelease(client, key, options));
  if (pod !== undefined) return reply(await restartServer(client, { ...key, kind }, pod, options));
  if (verb === 'restart') return reply(await restartAll(client, { ...key, kind }, options));
  return reply(await rollBackWorkload(client, { ...key, kind }, toRevision, options));
}
