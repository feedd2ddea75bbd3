/** Reads /metrics of one of Holdfast's programs. */

import { readFileSync } from 'node:fs';
import { Agent, fetch } from 'undici';
import { parse } from 'yaml';
import type { Devstack } from './stack.ts';

/** Each process signs its own certificate. */
const dispatcher = new Agent({ connect: { rejectUnauthorized: false }, pipelining: 0 });

/** `address` is host:port, or any URL of that port. */
export async function requestMetrics(address: string, token?: string): Promise<{ status: number; text: string }> {
  const headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
  const response = await fetch(new URL('/metrics', address.replace(/^(http:\/\/)?/, 'https://')), {
    headers,
    dispatcher,
  });
  return { status: response.status, text: await response.text() };
}

export const readAdminToken = ({ env }: Pick<Devstack, 'env'>): string =>
  parse(readFileSync(env.KUBECONFIG ?? '', 'utf8')).users[0].user.token;

/** As the stack's admin. */
export async function readMetrics(stack: Pick<Devstack, 'env'>, address: string): Promise<string> {
  const { status, text } = await requestMetrics(address, readAdminToken(stack));
  if (status !== 200) throw new Error(`/metrics of ${address} answered with status ${status}: ${text}`);
  return text;
}
