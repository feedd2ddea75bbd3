/** The first example of the VM guide, for the tests and the rehearsal that show that it moves. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';

const GUIDE = join(import.meta.dirname, '../../docs/guides/virtual-machines.md');
/** The test guest has its own image and size, and no SSH server. */
const OF_THE_GUEST = ['image', 'resources', 'root', 'sshKeys'];

/** The other fields of its spec. Its network mode is the default, which the test guest would not get by itself. */
export function readFirstVmSettings(): object {
  const { spec } = parse(/```yaml\n(.*?)```/s.exec(readFileSync(GUIDE, 'utf8'))?.[1] ?? '');
  const fields = Object.entries(spec).filter(([field]) => !OF_THE_GUEST.includes(field));
  return { network: { mode: 'Nat' }, ...Object.fromEntries(fields) };
}
