/** The workflow type and its messages. Each command is both a signal and an update, which also returns a result. */
import type { UpdateDefinition } from '@temporalio/common';
import { defineUpdate } from '@temporalio/workflow';
import type { PowerCommandResult, VmCommand } from '../../core/compute-node/commands.ts';

export const COMPUTE_NODE_WORKFLOW = 'computeNode';

export const commandUpdate = (name: VmCommand['name']): UpdateDefinition<PowerCommandResult, [unknown?]> =>
  defineUpdate(name);
