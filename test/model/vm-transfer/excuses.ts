/** What the model of a migration lets pass. A new row changes the product's promise. */
import { Excuses } from '../excuses.ts';

const TABLE = {
  rebootAfterCrash: 'If the old qemu or its pod dies during a migration, the guest reboots.',
  forcedAbort: "Forcing it back discards the root disk's writes on the new node.",
  writesLostWithStorage: 'If the new node loses its storage after the handover, the writes made there are lost.',
  rebootAfterLostTarget: 'If the new node is lost after the handover, the guest reboots on the old one.',
  diskLostAfterCommit: 'If Holdfast has already recorded the handover, the whole disk is lost.',
};

export type Excuse = keyof typeof TABLE;

export const excuses = new Excuses(TABLE);
