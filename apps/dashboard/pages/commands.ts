/**
 * Creates the Command for a button. Within one step, the same verb can come to mean something else: `skip` passes a hook,
 * and later a pause. So the button is first compared with those that the target offers now. Kubernetes then authorizes the
 * Command, and the workflow checks its step and its revision.
 */
import { z } from 'zod';
import { UserFacingError } from '../../../core/errors.ts';
import { canonicalJson } from '../../../core/util/canonical-json.ts';
import type { ComputeNode } from '../../../crds/compute/compute-node.ts';
import type { Deployment } from '../../../crds/deployment.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { Release } from '../../../crds/release/release.ts';
import type { KubernetesClient } from '../../../kubernetes/client.ts';
import { submitCommand } from '../../client/commands/submit.ts';
import { typeOf } from '../../client/kinds.ts';
import { readFreshness } from '../../client/overview/freshness.ts';
import { toReleaseRow } from '../../client/overview/release-row.ts';
import { fromDeployment, fromGameWorkload } from '../../client/overview/rollout.ts';
import { toVmRow } from '../../client/overview/vm-row.ts';
import { toWorkloadRow } from '../../client/overview/workload-row.ts';
import { listOwnedSets } from '../../client/workload/deployment-sets.ts';
import type { Reply } from '../protocol/api.ts';
import { type Action, meaningOf, type Row, type TargetKey } from '../protocol/pages.ts';
import { parseBody, parseTarget } from './input.ts';
import { listReleaseActions } from './release/actions.ts';
import { trimOf } from './trim.ts';
import { listVmActions } from './vm/actions.ts';
import { listActions } from './workload/actions.ts';
import { describeSpec } from './workload/spec-text.ts';

const bodySchema = z.strictObject({
  target: z.unknown(),
  uid: z.string().max(64),
  action: z.record(z.string(), z.unknown()).transform((fields) => fields as object as Action),
  reason: z.string().max(1024).optional(),
});

interface Offer {
  uid: string | undefined;
  row: Row;
  actions: Action[];
  /** The revision or version that the actions are bound to. */
  subject?: string;
}

/** Waits for the result. @throws UserFacingError if the body is invalid or the command is not applied, or ApiError. */
export async function sendCommand(client: KubernetesClient, body: unknown): Promise<Reply> {
  const { target: given, uid, action: pressed, reason } = parseBody(bodySchema, body);
  const key = parseTarget(given);
  const { kind, namespace, name } = key;
  if (kind === 'PlayerGuard') throw new UserFacingError('A PlayerGuard takes no commands');
  const [offer, { outage }] = await Promise.all([readOffer(client, key), readFreshness(client)]);
  if (outage) throw new UserFacingError(`${outage.message}, so nothing was sent`);
  if (offer?.uid !== uid) throw new UserFacingError(`The ${key.kind} on screen has been deleted, so nothing was sent`);
  const meaning = canonicalJson(meaningOf(pressed));
  const action = offer.actions.find((each) => canonicalJson(meaningOf(each)) === meaning);
  if (action === undefined) {
    const now = [offer.row.status.label, offer.row.position, offer.subject].filter(Boolean).join(', ');
    throw new UserFacingError(
      `The ${key.kind} has changed since the button was shown, so nothing was sent. Now: ${now}`,
    );
  }
  const { verb, step, stage, revision } = action;
  const bound = key.kind === 'Release' ? { version: revision } : { revision };
  // Withdraws a Command that no controller takes, so that it cannot act long after the click.
  const { message = '' } = await submitCommand(
    client,
    { namespace, target: { kind, name }, verb, step, stage, ...bound, reason },
    { withdraws: true },
  );
  // A rollout responds with its state and the command lines that continue it. The page shows that state, with buttons.
  return { message: kind === 'Release' || kind === 'ComputeNode' ? message : '' };
}

async function readOffer(client: KubernetesClient, { kind, namespace, name }: TargetKey): Promise<Offer | undefined> {
  // A list, because showing the page needs no `get`.
  const type = typeOf(kind);
  const { items } = await client.list(type, {
    namespace,
    fieldSelector: `metadata.name=${name}`,
    mapItem: trimOf(type),
  });
  const object = items[0] as Release | ComputeNode | Deployment | GameWorkload | undefined;
  if (object === undefined) return undefined;
  const { uid } = object.metadata;
  if (object.kind === 'Release')
    return {
      uid,
      row: toReleaseRow(object),
      actions: listReleaseActions(object),
      subject: `version ${object.spec.version}`,
    };
  if (object.kind === 'ComputeNode') return { uid, row: toVmRow(object), actions: listVmActions(object) };
  const rollout =
    object.kind === 'Deployment'
      ? await fromDeployment(object, await listOwnedSets(client, object))
      : fromGameWorkload(object);
  return {
    uid,
    row: toWorkloadRow(rollout),
    actions: listActions(rollout),
    subject: describeSpec(rollout.workload),
  };
}
