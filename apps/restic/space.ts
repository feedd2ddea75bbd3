/** restic has one exit code for a full volume and for other failures. */
import { statfs } from 'node:fs/promises';

/** restic writes up to 8 MiB at once. */
const FULL_BELOW_BYTES = 8 * 2 ** 20;

export async function isFull(directory: string): Promise<boolean> {
  const { bavail, bsize, files, ffree } = await statfs(directory);
  // Some file systems do not count inodes.
  return bavail * bsize < FULL_BELOW_BYTES || (files > 0 && ffree === 0);
}
