/** What the query protocols share. */
import { ExchangeError } from '../../hooks/http/exchange.ts';
import type { LinkTarget, Wire } from '../../hooks/sockets/link.ts';
import type { ResolvedQuery } from '../types.ts';

export interface Protocol extends Pick<LinkTarget, 'transport' | 'maxBytes'> {
  /** Counts people. @throws ExchangeError, whose message repeats nothing of the reply. */
  count(wire: Wire, query: ResolvedQuery): Promise<number>;
}

export const UDP = { transport: 'udp', maxBytes: 65_536 } as const;
const RESEND_MS = 500;

type Accept = (packet: Buffer) => boolean;

/** Sends UDP packets up to `times` times, and returns the first reply that is accepted. Others may be duplicates. */
export async function tryAsking(
  wire: Wire,
  requests: Buffer[],
  accept: Accept,
  times: number,
): Promise<Buffer | undefined> {
  for (let sent = 0; sent < times && !wire.isClosed; sent += 1) {
    for (const request of requests) wire.send(request);
    for (let reply = await wire.poll(RESEND_MS); reply !== undefined; reply = await wire.poll(RESEND_MS)) {
      if (accept(reply)) return reply;
    }
  }
  return undefined;
}

/** Asks until the query's time is up. */
export async function ask(wire: Wire, requests: Buffer[], accept: Accept): Promise<Buffer> {
  const reply = await tryAsking(wire, requests, accept, Number.POSITIVE_INFINITY);
  if (reply === undefined) throw new ExchangeError('no reply');
  return reply;
}

/** Accepts only digits, because `Number` turns an empty text, null and an empty list into 0. */
export const parseCount = (value: unknown): number | undefined =>
  (typeof value === 'string' || typeof value === 'number') && /^\d{1,9}$/.test(String(value))
    ? Number(value)
    : undefined;
