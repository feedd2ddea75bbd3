/** Records with a disk which VM uses it, so that the disk can be listed, and kept in its namespace, after that VM. */
import { chmod, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { OWNER_FILE, type VmDirectories } from '../../../core/compute-node/pod/layout.ts';
import type { DiskOwner, VmDefinition } from '../../../core/compute-node/protocol.ts';
import { readShared, renameDurably } from '../files.ts';
import { readGuestData } from '../inputs.ts';

export const describeOwner = ({ name, uuid, network, diskAliases, diskOrigin }: VmDefinition): string =>
  JSON.stringify({ name, uuid, mac: network.mac, aliases: diskAliases, ...diskOrigin } satisfies Omit<
    DiskOwner,
    'namespace'
  >);

/** The caller must hold the directory's lock. `description` is from `describeOwner`. */
export async function writeOwnerFile({ state, secret }: VmDirectories, description: string): Promise<void> {
  const owner: DiskOwner = { namespace: readGuestData(secret).config.namespace, ...JSON.parse(description) };
  const content = JSON.stringify(owner);
  const path = join(state, OWNER_FILE);
  if (String(readShared(path)) === content) return;
  const temporary = `${path}.tmp`;
  await rm(temporary, { force: true });
  await writeFile(temporary, content, { flag: 'wx' });
  // The node agent reads it. The agent's umask would leave out the group.
  await chmod(temporary, 0o640);
  await renameDurably(temporary, path);
}
