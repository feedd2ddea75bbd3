/** What people and accidents do to a cluster. An action returns what it acted on, or nothing if it does not apply. */

import { BACKUP_ACTIONS } from './backups.ts';
import { KEPT_DISK_ACTIONS } from './kept-disks.ts';
import { NODE_ACTIONS } from './nodes.ts';
import { REBUILD_ACTIONS } from './rebuilds.ts';
import { SCRIPTED_ACTIONS } from './scripted.ts';
import type { Actions } from './targets.ts';
import { TIME_ACTIONS } from './time.ts';
import { VM_ACTIONS } from './vms.ts';

/** The order decides what each seed draws. */
export const ACTIONS: Actions = {
  ...VM_ACTIONS,
  ...KEPT_DISK_ACTIONS,
  ...NODE_ACTIONS,
  ...BACKUP_ACTIONS,
  ...TIME_ACTIONS,
  ...REBUILD_ACTIONS,
  ...SCRIPTED_ACTIONS,
};
