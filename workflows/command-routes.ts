/** How a command reaches each kind of target. The CLI and the controller share this table, and each brings a `Channel`. */
import { describeNoRollout, type Recipients, routeCommand } from '../core/commands/route.ts';
import type { MigrationCommandInput, PowerCommandInput, PowerCommandResult } from '../core/compute-node/commands.ts';
import { UserFacingError } from '../core/errors.ts';
import type { RolloutKind } from '../core/rollout/target.ts';
import type { CommandInput, RolloutCommand } from '../core/rollout/types.ts';
import type { Command, CommandSpec } from '../crds/command.ts';
import { computeNodeId, type ObjectKey, prewarmId, releaseId, rolloutId, workloadId } from './ids.ts';

/** Carries one command. */
export interface Channel {
  /** Sends the update. Returns undefined if the workflow is not running. @throws UserFacingError if it is rejected. */
  send<Result>(workflowId: string): Promise<Result | undefined>;
  /** Deletes the ImageLoader of a Deployment's failed prewarm. Returns the number of its failed nodes. */
  deleteFailedLoader(): Promise<number>;
}

export interface Applied {
  message: string;
  /** Identifies the request in a VM's status. */
  sequence?: number;
}

type Input = CommandInput & PowerCommandInput & MigrationCommandInput;

interface CommandRoute {
  /** The workflow of the object itself. */
  workflowId(key: ObjectKey): string;
  /** Set for the kinds that have rollouts. */
  rolloutId?(key: ObjectKey): string;
  toInput(command: Command): Input;
  /** Returns undefined if no workflow takes the command. */
  deliver(channel: Channel, key: ObjectKey, verb: CommandSpec['verb'], input: Input): Promise<Applied | undefined>;
  /** `temporalNamespace` is the one that the sender uses. */
  describeMissing(key: ObjectKey, temporalNamespace?: string): string;
}

const toCommandInput = ({ metadata, spec }: Command): CommandInput => ({
  by: spec.user,
  commandUid: metadata.uid,
  reason: spec.reason,
  step: spec.step,
});

const toApplied = (message: string | undefined): Applied | undefined =>
  message === undefined ? undefined : { message };

type RetryPulls = (channel: Channel, key: ObjectKey) => Promise<number>;

const retryPrewarm: RetryPulls = async (channel, key) => (await channel.send<number>(prewarmId(key))) ?? 0;

const workloadRoute = (kind: RolloutKind, retryPulls: RetryPulls): CommandRoute => ({
  workflowId: workloadId,
  rolloutId,
  toInput: (command) => ({
    ...toCommandInput(command),
    revision: command.spec.revision,
    pod: command.spec.pod,
    withdraw: command.spec.withdraw || undefined,
  }),
  async deliver(channel, key, verb, input) {
    const recipients: Recipients = {
      rollout: () => channel.send(rolloutId(key)),
      workload: () => channel.send(workloadId(key)),
      retryPulls: () => retryPulls(channel, key),
    };
    return toApplied(await routeCommand(recipients, kind, verb as RolloutCommand, input));
  },
  describeMissing: (key, temporalNamespace) => describeNoRollout({ ...key, kind }, temporalNamespace),
});

export const COMMAND_ROUTES: Readonly<Record<CommandSpec['target']['kind'], CommandRoute>> = {
  GameDeployment: workloadRoute('GameDeployment', retryPrewarm),
  GameStatefulSet: workloadRoute('GameStatefulSet', retryPrewarm),
  Deployment: workloadRoute('Deployment', (channel) => channel.deleteFailedLoader()),
  // It takes only `restart`, which reaches no workflow.
  PlayerGuard: {
    workflowId: workloadId,
    toInput: toCommandInput,
    deliver: () => Promise.resolve(undefined),
    describeMissing: ({ name }) => `playerguard/${name} has no workflow`,
  },
  Release: {
    workflowId: releaseId,
    toInput: (command) => ({
      ...toCommandInput(command),
      version: command.spec.version ?? command.spec.revision,
      stage: command.spec.stage,
      waitingFor: command.spec.waitingFor,
    }),
    deliver: async (channel, key) => toApplied(await channel.send(releaseId(key))),
    describeMissing: ({ namespace, name }) =>
      `release/${name} has no workflow: check that it exists in namespace ${namespace}`,
  },
  ComputeNode: {
    workflowId: computeNodeId,
    toInput({ spec: { user, reason, mode, gracePeriodSeconds, cd, untested, node, restart, force, backup } }) {
      // The CRD allows only the fields that belong to the verb.
      return { mode, gracePeriodSeconds, cd, untested, node, restart, force, backup, by: user, reason };
    },
    async deliver(channel, key, verb) {
      const result = await channel.send<PowerCommandResult>(computeNodeId(key));
      if (result === undefined) return undefined;
      if (!result.accepted) throw new UserFacingError(result.message);
      return { message: `computenode/${key.name} ${verb} requested`, sequence: result.sequence };
    },
    describeMissing: ({ name }) =>
      `computenode/${name} has no workflow: check that it exists, and that a controller runs with --vms (chart value vm.enabled)`,
  },
};
