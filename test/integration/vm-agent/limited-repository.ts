/** A bucket with a quota. A server on loopback refuses the uploads that exceed it, with the answer of MinIO. */
import { createServer } from 'node:http';
import { forwardTo, listen } from './bucket-proxy.ts';
import { TestRepository } from './restic-repository.ts';

export const QUOTA_EXCEEDED =
  '<Error><Code>XMinioAdminBucketQuotaExceeded</Code><Message>Bucket quota exceeded</Message></Error>';

/** With `isLate`, the bucket accepts the upload that crosses the quota, and none after it. */
export async function createLimitedRepository({ isLate = false } = {}) {
  const repository = new TestRepository();
  const sizes = new Map<string | undefined, number>();
  const bucket = { quotaBytes: Number.POSITIVE_INFINITY, refusals: 0 };
  const usedBytes = () => [...sizes.values()].reduce((sum, bytes) => sum + bytes, 0);
  const proxy = createServer((request, response) => {
    const { method, url, headers } = request;
    const bytes = Number(headers['x-amz-decoded-content-length'] ?? headers['content-length']);
    if (method === 'PUT' && usedBytes() + (isLate ? 0 : bytes) > bucket.quotaBytes) {
      bucket.refusals += 1;
      request.resume().on('end', () => response.writeHead(400).end(QUOTA_EXCEEDED));
      return;
    }
    if (method === 'PUT') {
      sizes.set(url, bytes);
      // After a refusal, restic cancels its other uploads. Those take no room.
      request.once('close', () => request.readableEnded || sizes.delete(url));
    }
    if (method === 'DELETE') sizes.delete(url);
    forwardTo(repository)(request, response);
  });
  repository.location = { url: `s3:http://${await listen(proxy)}/backups/${repository.path}` };
  await repository.list({ mayInitialize: true });
  const leaveRoom = (bytes: number) => Object.assign(bucket, { quotaBytes: usedBytes() + bytes });
  const remove = (key: string) => sizes.delete(`/backups/${repository.path}/${key}`) && repository.delete(key);
  return { repository, bucket, usedBytes, leaveRoom, remove };
}
