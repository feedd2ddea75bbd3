/** The direct connections to the target's pod. They keep the API server out of a live move's pause. */
import type { IncomingMessage } from 'node:http';
import { connect } from 'node:net';
import { isSigned, sign } from './keys.ts';
import { YIELD_PATH } from './presence.ts';
import type { Answer, Attempt } from './types.ts';

// An import would evaluate the module's lazy exports, which load undici.
const { request } = process.getBuiltinModule('node:http');

export const SIGNATURE_HEADER = 'holdfast-signature';
export const CALL_TIMEOUT_MS = 3000;

/** Tells the target that the source has yielded. Resolves with undefined unless the target proves its answer. */
export function callTarget(attempt: Attempt, host: string, port: number): Promise<Answer | undefined> {
  const headers = { [SIGNATURE_HEADER]: sign(attempt, 'yielded') };
  const signal = AbortSignal.timeout(CALL_TIMEOUT_MS);
  return new Promise((resolve) => {
    const onResponse = (response: IncomingMessage): void => {
      const signature = response.headers[SIGNATURE_HEADER];
      resolve((['accepted', 'refused'] as const).find((answer) => isSigned(attempt, answer, signature)));
      response.on('error', () => {}).resume();
    };
    request({ host, port, method: 'POST', path: YIELD_PATH, headers, signal, agent: false }, onResponse)
      .on('error', () => resolve(undefined))
      .end();
  });
}

/** An NBD server speaks first, from qemu's main loop. So this also notices a process that hangs. */
export function isNbdServerAlive(host: string, port: number, timeoutMs: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, timeout: timeoutMs });
    const end = (isAlive: boolean): void => {
      socket.destroy();
      resolve(isAlive);
    };
    socket.on('data', () => end(true));
    for (const event of ['timeout', 'error', 'close']) socket.on(event, () => end(false));
  });
}
