/** `holdfast vm` and its subcommands. */

import type { Command } from 'commander';
import { POWER_COMMANDS, REBUILD_COMMANDS } from '../../../core/compute-node/commands.ts';
import { addBackupCommands } from './backups.ts';
import { addConsoleCommand } from './console.ts';
import { addMigrateCommand } from './migrate.ts';
import { addPowerCommand } from './power.ts';
import { addRebuildCommand } from './rebuild.ts';
import { addRecoverCommand } from './recover.ts';
import { addUndoRestoreCommand } from './restore-in-place.ts';
import { addVncCommand } from './vnc.ts';

export function addVmCommand(program: Command): void {
  const vm = program
    .command('vm')
    .description(
      'Starts, stops, restarts, moves or restores a virtual machine, or opens its serial console or its screen.',
    );
  for (const name of POWER_COMMANDS) addPowerCommand(vm, name);
  for (const name of REBUILD_COMMANDS) addRebuildCommand(vm, name);
  addMigrateCommand(vm);
  addBackupCommands(vm);
  addUndoRestoreCommand(vm);
  addRecoverCommand(vm);
  addConsoleCommand(vm);
  addVncCommand(vm);
}
