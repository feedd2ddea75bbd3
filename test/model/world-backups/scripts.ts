/** The backups and restores that get each interruption after each of their writes. */
import { FAULTS } from './faults.ts';
import type { ActionName } from './simulation.ts';

export interface Script {
  /** These run one after another, each until all is quiet. */
  given: ActionName[];
  /** These begin together. */
  when: ActionName[];
}

export const SCRIPTS: Record<string, Script> = {
  'a backup with hooks': { given: [], when: ['back up with hooks'] },
  'two backups whose hooks fail': { given: [], when: ['back up with hooks', 'back up with hooks', 'hooks fail'] },
  'the backup of a sleeping world': { given: [], when: ['sleep or wake', 'back up'] },
  'an update': { given: [], when: ['update'] },
  'a restore': { given: ['back up'], when: ['restore'] },
  'a rollback that begins with the workload': {
    given: ['update'],
    when: ['roll the world back', 'roll the workload back'],
  },
  'a rollback that begins with the world': { given: ['update'], when: ['roll the world back'] },
  'a rollback that fails': {
    given: ['update'],
    when: ['the next restore fails', 'roll the world back', 'roll the workload back'],
  },
};

export const INTERRUPTIONS = [
  ...Object.keys(FAULTS),
  ...['back up', 'back up with hooks', 'restore', 'stop and back up', 'restart', 'roll the workload back'],
] as ActionName[];
