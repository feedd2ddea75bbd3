/** Servers on loopback that stand between restic and the S3 server. */
import { once } from 'node:events';
import { type RequestListener, request, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { onTestFinished } from 'vitest';
import type { TestRepository } from './restic-repository.ts';

export const forwardTo =
  ({ url }: Pick<TestRepository, 'url'>): RequestListener =>
  (incoming, response) => {
    const { hostname, port } = new URL(url.replace('s3:', ''));
    const { method, headers, url: path } = incoming;
    const outgoing = request({ hostname, port, method, headers, path }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode!, answer.headers)),
    );
    incoming.pipe(outgoing.on('error', () => response.destroy()));
  };

/** Returns the host and port. */
export async function listen(server: Server) {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}
