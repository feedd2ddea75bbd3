/** The `UserData` task. */
import { createCipheriv, randomBytes } from 'node:crypto';
import type { UserDataTask } from '../../core/compute-node/restic/protocol.ts';
import { VmError } from '../failure.ts';
import { readRecord } from './record.ts';
import { shortId } from './repository.ts';
import type { Restic } from './restic.ts';

/** Encrypts the bytes of the user data, as `ResticReport.sealedUserData` describes. */
export async function sealUserData({ snapshot, key }: UserDataTask, restic: Restic): Promise<string> {
  const { userData } = await readRecord(restic, snapshot);
  if (userData === undefined) throw new VmError('SnapshotMismatch', `Snapshot ${shortId(snapshot)} has no user data`);
  const nonce = randomBytes(12);
  const cipher = createCipheriv('aes-256-gcm', Buffer.from(key, 'base64'), nonce);
  const ciphertext = Buffer.concat([cipher.update(Buffer.from(userData, 'base64')), cipher.final()]);
  return Buffer.concat([nonce, cipher.getAuthTag(), ciphertext]).toString('base64');
}
