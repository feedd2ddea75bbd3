/** What the model of a migration lets pass. A new row changes the product's promise. */
import { Excuses } from '../excuses.ts';

const page = 'reference/vm-migration.md';

const TABLE = {
  rebootAfterCrash: { page, sentence: "If the source's qemu or pod dies, the guest boots again." },
  forcedAbort: { page, sentence: 'After `--abort --force`, the root disk lacks what the guest wrote on the target.' },
  writesLostWithStorage: {
    page,
    sentence: 'If the target loses its storage after the handover, the root disk lacks what the guest wrote there.',
  },
  rebootAfterLostTarget: {
    page,
    sentence:
      'If the target is lost after the handover, the guest boots again if it has data disks or if the target had already answered.',
  },
  diskLostAfterCommit: {
    page,
    sentence:
      'If the target loses its storage after it has accepted the disk, and the controller learns only of the acceptance, the VM has lost its disk as on any other node.',
  },
};

export type Excuse = keyof typeof TABLE;

export const excuses = new Excuses(TABLE);
