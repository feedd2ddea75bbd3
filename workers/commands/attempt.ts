/** One attempt to finish a Command: authorize it, attach it to its target, deliver it and store the result. */
import {
  COMMAND_UID_ANNOTATION,
  createdAtMs,
  expiresAtMs,
  isCopy,
  isFinished,
  NO_TARGET,
  NOT_VERIFIED,
  OUTCOME_UNKNOWN,
  TARGET_UID_LABEL,
} from '../../core/commands/lifetime.ts';
import { UserFacingError } from '../../core/errors.ts';
import { type Command, type CommandStatus, isServerRestart } from '../../crds/command.ts';
import type { KubernetesObject } from '../../crds/kubernetes.ts';
import { findObject } from '../../kubernetes/find-object.ts';
import { mergePatch } from '../../kubernetes/patches.ts';
import {
  apiVersionOf,
  COMMAND_TARGETS,
  commands,
  type ObjectRef,
  type ResourceType,
} from '../../kubernetes/resource-types.ts';
import { readIfAllowed, readPolicyGap } from './authorize.ts';
import { deliver, describeNoRecipient } from './deliver.ts';
import { type RestartPorts, restart } from './restart.ts';
import { RunGoneError, type Runs } from './runs.ts';
import { ExpiredError, type StoredCommand } from './sender.ts';

export interface AttemptPorts extends RestartPorts {
  /** Undefined until this process has reached Temporal. */
  runs(): Runs | undefined;
}

/** How long after its expiry the controller still asks Temporal what became of a Command that it has sent. */
const OUTCOME_WAIT_MS = 600_000;
const MAX_MESSAGE_LENGTH = 4096;

const expired = (reason: string, message: string): CommandStatus => ({ phase: 'Expired', reason, message });
const rejected = (reason: string, message: string): CommandStatus => ({ phase: 'Rejected', reason, message });

const NOT_DELIVERED = expired(
  'NotDelivered',
  'The Command expired before it could be delivered, and had no effect. In the time allowed, no controller was leading, it could not use Temporal, or a workflow was still being rebuilt. Repeat the command',
);
const UNKNOWN = expired(
  OUTCOME_UNKNOWN,
  'Temporal did not confirm the command, which may have taken effect. Check the status, and repeat the command if it has not',
);
const COPIED = expired('Copied', 'The Command is a copy of an earlier one, such as from a backup, and had no effect');

/** @throws if the Command is still pending, and needs another attempt. */
export async function attemptCommand(ports: AttemptPorts, ref: ObjectRef): Promise<void> {
  // The cache may not have the writes of the last attempt yet.
  const command = await findObject(ports.client, commands, ref);
  if (command !== undefined && !isFinished(command)) await new Attempt(ports, command).run();
}

class Attempt implements StoredCommand {
  current: Command;
  targetUid: string | undefined;
  readonly #ports: AttemptPorts;

  constructor(ports: AttemptPorts, command: Command) {
    this.#ports = ports;
    this.current = command;
  }

  async run(): Promise<void> {
    const result = (await this.#admit()) ?? (await this.#deliver());
    const completionTime = new Date(this.#ports.nowMs()).toISOString();
    await this.writeStatus({ ...result, message: result.message?.slice(0, MAX_MESSAGE_LENGTH), completionTime });
  }

  isExpired(): boolean {
    return this.#ports.nowMs() >= expiresAtMs(this.current);
  }

  async writeStatus(status: CommandStatus): Promise<void> {
    const { uid, resourceVersion } = this.current.metadata;
    const patch = mergePatch({ uid, resourceVersion }, { status: { ...status, targetUid: this.targetUid } });
    this.current = await this.#ports.client.patch(commands, this.current.metadata, patch, { subresource: 'status' });
  }

  /** Returns the final status if the Command must not be delivered. */
  async #admit(): Promise<CommandStatus | undefined> {
    const { metadata, spec, status } = this.current;
    if (isCopy(this.current)) return COPIED;
    this.targetUid = status?.targetUid;
    if (status?.deliveries !== undefined) return undefined;
    const type = COMMAND_TARGETS[spec.target.kind];
    const [gap, target] = await Promise.all([
      readPolicyGap(this.#ports.client, this.current),
      readIfAllowed(this.#ports.client, type, { namespace: metadata.namespace, name: spec.target.name }),
    ]);
    if (gap !== undefined) return rejected(NOT_VERIFIED, gap);
    // A target that is newer than the Command is not the one that the sender meant.
    if (target === undefined || Date.parse(target.metadata.creationTimestamp ?? '') > createdAtMs(this.current))
      return rejected(NO_TARGET, describeNoRecipient(this.current, this.#ports.runs()?.namespace));
    await this.#adopt(type, target);
    // A restart may have been forced while no controller ran, and is then still to be recorded.
    return this.isExpired() && !isServerRestart(spec) ? NOT_DELIVERED : undefined;
  }

  /** Makes the target the owner. The write also tells the sender that a controller has the Command. */
  async #adopt(type: ResourceType, { metadata: { name, uid: targetUid } }: KubernetesObject): Promise<void> {
    const { uid, resourceVersion, annotations, ownerReferences } = this.current.metadata;
    this.targetUid = targetUid;
    if (annotations?.[COMMAND_UID_ANNOTATION] === uid && ownerReferences?.[0]?.uid === targetUid) return;
    const metadata = {
      annotations: { [COMMAND_UID_ANNOTATION]: uid },
      labels: { [TARGET_UID_LABEL]: targetUid },
      ownerReferences: [{ apiVersion: apiVersionOf(type), kind: type.kind, name, uid: targetUid }],
    };
    const patch = mergePatch({ uid, resourceVersion }, { metadata });
    this.current = await this.#ports.client.patch(commands, this.current.metadata, patch);
  }

  async #deliver(): Promise<CommandStatus> {
    try {
      if (isServerRestart(this.current.spec)) return { phase: 'Applied', message: await restart(this.#ports, this) };
      const runs = this.#ports.runs();
      if (runs === undefined) throw new Error('Temporal has not been reached yet');
      return { phase: 'Applied', ...(await deliver(this.#ports.client, runs, this)) };
    } catch (error) {
      if (error instanceof UserFacingError) return rejected('Refused', error.message);
      if (error instanceof ExpiredError) return NOT_DELIVERED;
      if (error instanceof RunGoneError) return UNKNOWN;
      if (this.#ports.nowMs() >= expiresAtMs(this.current) + OUTCOME_WAIT_MS) return UNKNOWN;
      throw error;
    }
  }
}
