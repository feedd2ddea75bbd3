/** The exceptions to the promises about the backups of worlds, with the words of their rows in docs/promises.md. */
import { Excuses } from '../excuses.ts';

const TABLE = {
  skipBackup: 'A restore discards the present state',
  unlocked: 'a server starts on a locked claim',
  plainRestore: 'An older version starts on a world if you ask for it',
  declaredDead: 'if you declare a running node dead',
  lostServer: 'A server on a lost node can go on saving',
  unseenPod: 'whose pod the controller has yet to label',
};

export type Excuse = keyof typeof TABLE;

export const excuses = new Excuses(TABLE);
