/** Turns orders into Commands. An order is repeated in every plan, so the member's last Command decides if one is due. */
import type { Command } from '../../crds/command.ts';
import type { ReleaseStatus } from '../../crds/release/status.ts';
import { expiresAtMs, isFinished } from '../commands/lifetime.ts';
import { shortHash } from '../util/hash.ts';
import { formatStatusMessage } from '../util/status-message.ts';
import { formatRfc3339 } from '../util/timestamps.ts';
import type { Order } from './draft.ts';
import type { MemberCommand } from './types.ts';

/** Also gives the member's status time to show what a Command did. */
const RESEND_MS = 10_000;
/** A Command expires after a minute, so a whole stage cannot be sent at once. */
const MAX_PENDING = 50;
/** Longer than that minute, which is counted on the other cluster's clock. */
const NOT_AFTER_MS = 600_000;

interface Sender {
  release: string;
  /** Recorded with each Command. */
  reason: string;
  nowMs: number;
}

/** A Command stays Pending if its cluster has no controller. */
export const finishedAtMs = (command: Command): number =>
  isFinished(command) ? Date.parse(command.status?.completionTime ?? '') || 0 : expiresAtMs(command);

/** A member can be stalled without a rollout, and only the restart of a VM that can be rebuilt could apply an untested image. */
const revisionOf = ({ member, verb }: Order): string | undefined =>
  verb === 'retry' || (verb === 'restart' && member.rebuild === undefined) ? undefined : member.revision;

const stepOf = ({ member, verb }: Order): number | undefined => (verb === 'resume' ? member.step : undefined);

function findSent(order: Order): Command | undefined {
  const { lastCommand } = order.member;
  const { verb, revision, step, withdraw } = lastCommand?.spec ?? {};
  const isSame =
    verb === order.verb && revision === revisionOf(order) && step === stepOf(order) && withdraw === order.withdraw;
  // The order of a retry ends with its Command, so an earlier one belongs to another retry.
  return isSame && order.verb !== 'retry' ? lastCommand : undefined;
}

/** Each cluster has its own limit, so that one without a controller does not keep an abort from the others. */
export const planCommands = (orders: Order[], sender: Sender): MemberCommand[] =>
  [...Map.groupBy(orders, ({ member }) => member.cluster).values()].flatMap((each) => planBatch(each, sender));

function planBatch(orders: Order[], sender: Sender): MemberCommand[] {
  const isDue = (sent: Command | undefined): boolean => !sent || sender.nowMs >= finishedAtMs(sent) + RESEND_MS;
  const due = orders.filter((order) => isDue(findSent(order)));
  const pending = orders.map(findSent).filter((sent) => sent && !isFinished(sent) && !isDue(sent));
  const room = MAX_PENDING - pending.length;
  // Small batches would cost a workflow task for each Command.
  if (room < Math.min(due.length, MAX_PENDING / 2)) return [];
  return due.slice(0, room).map((order) => buildCommand(order, sender));
}

function buildCommand(order: Order, { release, reason, nowMs }: Sender): MemberCommand {
  const { member, verb, withdraw, untested, notAfterMs = Number.POSITIVE_INFINITY } = order;
  const revision = revisionOf(order);
  const identity = [
    release,
    member.uid,
    verb,
    revision,
    member.lastCommand?.metadata.uid,
    ...(withdraw ? ['withdraw'] : []),
  ].join();
  const prefix = member.name.slice(0, 200).replace(/[.-]+$/, '');
  const notAfter = formatRfc3339(Math.min(nowMs + NOT_AFTER_MS, notAfterMs));
  return {
    member: member.id,
    cluster: member.cluster,
    name: `${prefix}-${verb}-${shortHash(identity)}`,
    release,
    spec: {
      target: { kind: member.kind, name: member.name },
      verb,
      revision,
      ...(verb === 'resume' && { step: stepOf(order) }),
      ...(withdraw && { withdraw }),
      ...(untested && { untested }),
      reason,
      notAfter,
    },
  };
}

type Failure = NonNullable<ReleaseStatus['commandFailure']>;

/** A failure is kept while its member needs the Command, so that the status does not change with each attempt. */
export function findCommandFailure(orders: Order[], stored: Failure | undefined, nowMs: number): Failure | undefined {
  if (orders.some(({ member }) => member.id === stored?.member)) return stored;
  for (const order of orders) {
    const sent = findSent(order);
    if (sent === undefined || sent.status?.phase === 'Applied' || nowMs < finishedAtMs(sent)) continue;
    const cause = sent.status?.message ?? 'no controller has answered it';
    return { member: order.member.id, message: describeCommandFailure(order.verb, order.member.id, cause) };
  }
  return undefined;
}

const describeCommandFailure = (verb: string, member: string, cause: string): string =>
  formatStatusMessage(`The Command ${verb} for ${member} failed: ${cause}`).replace(/\.$/, '');

/** The failure to store if a Command cannot be created. None is sent to that cluster until `retryTime`. */
export const toCreateFailure = ({ member, spec }: MemberCommand, cause: string, nowMs: number): Failure => ({
  member,
  message: describeCommandFailure(spec.verb, member, cause),
  retryTime: formatRfc3339(nowMs + RESEND_MS),
});
