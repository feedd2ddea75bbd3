/** Runs a protocol on a new link, behind the address guard and within a time limit. */
import { isIP } from 'node:net';
import { ExchangeError } from '../http/exchange.ts';
import type { ConnectionGuard } from '../http/guard.ts';
import { Link, type LinkTarget, type Wire } from './link.ts';

export interface Conversation<T> {
  /** Rejects with an error for `describeTransportError`. */
  result: Promise<T>;
  /** Cheaper than an AbortSignal, which matters at hundreds of queries a second. */
  cancel(): void;
}

/** The conversation has ended on this side, before the game replied. */
export class NoReply extends ExchangeError {}

export function converse<T>(
  guard: ConnectionGuard,
  target: LinkTarget & { timeoutMs: number },
  talk: (wire: Wire) => Promise<T>,
): Conversation<T> {
  const { promise, resolve, reject } = Promise.withResolvers<T>();
  const expire = (): void => reject(new NoReply(`no reply within ${target.timeoutMs / 1000} s`));
  const timer = setTimeout(expire, target.timeoutMs);
  let link: Link | undefined;
  let isOver = false;
  const open = async (): Promise<void> => {
    if (isIP(target.host) === 0) throw new ExchangeError('the host is not an IP address');
    await guard.resolve(new URL(`http://${formatAddress(target)}`));
    if (isOver) return;
    const opened: Link = new Link(target, () => void talk(opened).then(resolve, reject), reject);
    link = opened;
  };
  open().catch(reject);
  const result = promise.finally(() => {
    isOver = true;
    clearTimeout(timer);
    link?.close();
  });
  return { result, cancel: () => reject(new NoReply('the request was canceled')) };
}

export const formatAddress = ({ host, port }: Pick<LinkTarget, 'host' | 'port'>): string =>
  host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
