/** Sends one HTTP request to a receiver, under the network rules of hooks. */
import { judgeResponse, type SendFailure } from '../../core/notifier/retry.ts';
import { startDeadline } from '../../kubernetes/deadline.ts';
import type { HookAgents } from '../hooks/http/agents.ts';
import { ExchangeError, exchange } from '../hooks/http/exchange.ts';
import { AddressDenied } from '../hooks/http/guard.ts';
import { describeTransportError } from '../hooks/http/transport-errors.ts';
import { DENIED, type Receiver } from './receiver.ts';

export interface PostPorts {
  agents: Pick<HookAgents, 'route'>;
  nowMs: () => number;
}

export interface Payload {
  contentType: string;
  body: object;
}

const TIMEOUT_SECONDS = 10;

/** Returns undefined on success. The response body is never read. @throws the abort reason. */
export async function post(
  { agents, nowMs }: PostPorts,
  { url, authorization }: Receiver,
  { contentType, body }: Payload,
  signal: AbortSignal,
): Promise<SendFailure | undefined> {
  const headers = ['content-type', contentType, ...(authorization ? ['authorization', authorization] : [])];
  const deadline = startDeadline(TIMEOUT_SECONDS * 1000, signal);
  try {
    const { status, retryAfter } = await exchange(
      { method: 'POST', url, headers, body: JSON.stringify(body), isSafe: false, wantsBody: () => false },
      { route: (target) => agents.route(target), deadline },
    );
    return judgeResponse(status, retryAfter, nowMs());
  } catch (error) {
    signal.throwIfAborted();
    if (deadline.ended() === 'expired') return { cause: `no response within ${TIMEOUT_SECONDS} s` };
    if (error instanceof AddressDenied) return { cause: `the host has an address ${DENIED}` };
    // Without a body to read, the only ExchangeError is a redirect.
    return { cause: describeTransportError(error), isPermanent: error instanceof ExchangeError };
  } finally {
    deadline.release();
  }
}
