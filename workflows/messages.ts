/** Signal and update definitions. Their names must not change. */

import { ApplicationFailure, defineSignal, defineUpdate } from '@temporalio/workflow';
import type { MemberVerb } from '../core/rollout/member-commands.ts';
import type {
  Allow,
  Blocked,
  Crashed,
  DeadlineExceeded,
  Finished,
  Interrupted,
  Progressed,
  Reached,
  Revise,
  Supersede,
  Wake,
} from '../core/rollout/messages.ts';
import type { CommandInput, RolloutCommand } from '../core/rollout/types.ts';

export const wake = defineSignal<[Wake]>('wake');
export const allow = defineSignal<[Allow]>('allow');
export const podsReady = defineSignal<[Reached]>('podsReady');
export const blocked = defineSignal<[Blocked]>('blocked');
export const progressed = defineSignal<[Progressed]>('progressed');
export const deadlineExceeded = defineSignal<[DeadlineExceeded]>('deadlineExceeded');
export const crashed = defineSignal<[Crashed]>('crashed');
export const interrupted = defineSignal<[Interrupted]>('interrupted');
export const revise = defineSignal<[Revise]>('revise');
export const supersede = defineSignal<[Supersede]>('supersede');
export const finished = defineSignal<[Finished]>('finished');

/** A user command as a signal, which has no response. */
export const commandSignal = (command: RolloutCommand) => defineSignal<[CommandInput?]>(command);
/** A user command as an update, which returns the result or fails with the reason. */
export const commandUpdate = (command: RolloutCommand | MemberVerb) => defineUpdate<string, [CommandInput?]>(command);
/** The failure of an update whose command is rejected. */
export const rejectionFailure = (message: string): ApplicationFailure =>
  ApplicationFailure.create({ message, type: 'Refused', nonRetryable: true });
