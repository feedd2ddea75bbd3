/** The workflow type and its messages. Each power command is both a signal and an update, which also returns a result. */
import type { UpdateDefinition } from '@temporalio/common';
import { defineUpdate } from '@temporalio/workflow';
import type { PowerCommandInput, PowerCommandName, PowerCommandResult } from '../../core/compute-node/commands.ts';

export const COMPUTE_NODE_WORKFLOW = 'computeNode';

export const powerUpdate = (name: PowerCommandName): UpdateDefinition<PowerCommandResult, [PowerCommandInput?]> =>
  defineUpdate(name);
