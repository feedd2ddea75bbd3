/** Connects a demo's cluster to its S3 server. */
import type { S3Server } from '../s3.ts';
import type { Devstack } from '../stack.ts';
import { BUCKET_PATH, REPOSITORY, repositoryManifest, secretManifest } from '../vm/backups.ts';
import { applyAndWait } from './guest.ts';

export async function createRepository(stack: Devstack, s3: S3Server): Promise<void> {
  const urlOf = await s3.expose(stack);
  await stack.api('POST', '/api/v1/namespaces/default/secrets', secretManifest(s3));
  console.log(
    `\nAn S3 server runs outside the cluster. The Secret ${REPOSITORY} has its keys, and a password for restic.`,
  );
  await applyAndWait(stack, 'computebackuprepository', REPOSITORY, repositoryManifest(urlOf(BUCKET_PATH)));
}
