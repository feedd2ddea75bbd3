/** The only API call of the agents. It uses no client library, because every VM pays for the agent's memory. */
import { readFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';

const SERVICE_ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount';
const TIMEOUT_MS = 10_000;

function requireVariable(name: string): string {
  const value = process.env[name];
  if (!value) throw new Error(`The environment variable ${name} is not set`);
  return value;
}

/** Makes one attempt. @throws Error if the API server is unavailable or refuses the patch. */
export async function annotateOwnPod(key: string, value: string, credentials: string = SERVICE_ACCOUNT): Promise<void> {
  // The kubelet rotates the token, so it is read for each request.
  const token = await readFile(join(credentials, 'token'), 'utf8');
  const options = {
    method: 'PATCH',
    host: requireVariable('KUBERNETES_SERVICE_HOST'),
    port: requireVariable('KUBERNETES_SERVICE_PORT'),
    path: `/api/v1/namespaces/${requireVariable('POD_NAMESPACE')}/pods/${requireVariable('POD_NAME')}`,
    headers: { authorization: `Bearer ${token.trim()}`, 'content-type': 'application/merge-patch+json' },
    ca: await readFile(join(credentials, 'ca.crt')),
    signal: AbortSignal.timeout(TIMEOUT_MS),
  };
  // The UID makes the patch fail on a newer pod with the same name.
  const patch = { metadata: { uid: requireVariable('POD_UID'), annotations: { [key]: value } } };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request(options, resolve).on('error', reject).end(JSON.stringify(patch));
  });
  const body = await text(response);
  if (response.statusCode !== 200)
    throw new Error(`The API server answered ${response.statusCode}: ${body.slice(0, 500)}`);
}
