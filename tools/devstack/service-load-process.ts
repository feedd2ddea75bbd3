/** The child process of service-load.ts. It sends until its input ends, and prints one line at the first answer and one at the end. */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect } from 'node:net';

export const REQUESTS_PER_SECOND = 150;
/** A slow answer on a busy machine is no loss. */
const TIMEOUT_MS = 5_000;
/** Sending a few requests at once saves wakeups. */
const TICK_MS = 20;
/** Below the ports that the kernel assigns. They last 150 s, and conntrack forgets a UDP request after 30. */
const OWN_PORTS = { first: 10_000, count: 150 * REQUESTS_PER_SECOND };

export interface LoadTarget {
  protocol: 'UDP' | 'TCP';
  ip: string;
  port: number;
  /** In Latin-1. Any reply counts as an answer. */
  request: string;
}

export interface LoadResult {
  sent: number;
  /** In the order of sending. `sentAtMs` is in epoch milliseconds. */
  lost: { sentAtMs: number; reason: string }[];
}

/** Gets the reason of a loss, or nothing for an answer. Only the first call counts. */
type End = (reason?: string) => void;
type Send = (target: LoadTarget, localPort: number | undefined, end: End) => Disposable;

const reasonOf = ({ code, message }: NodeJS.ErrnoException): string => code ?? message;

const sendUdp: Send = ({ ip, port, request }, localPort, end) => {
  const socket = createSocket('udp4')
    .on('message', () => end())
    .on('error', (error) => end(reasonOf(error)))
    .on('listening', () => socket.connect(port, ip))
    .on('connect', () => socket.send(Buffer.from(request, 'latin1')))
    .bind(localPort);
  return { [Symbol.dispose]: () => socket.close() };
};

const sendTcp: Send = ({ ip, port, request }, localPort, end) => {
  const socket = connect({ host: ip, port, localPort })
    .on('data', () => end())
    .on('error', (error) => end(reasonOf(error)))
    .on('close', () => end('closed'));
  socket.write(request, 'latin1');
  return { [Symbol.dispose]: () => socket.destroy() };
};

/**
 * The kernel reuses a port within seconds, and conntrack then treats the request like the earlier one. Over UDP, it goes
 * to the same pod. Over TCP, it goes nowhere if the earlier one came before kube-proxy had written the Service's rules.
 */
const pickPort = ({ protocol }: LoadTarget, number: number, hasRules: boolean): number | undefined =>
  protocol === 'TCP' && hasRules ? undefined : OWN_PORTS.first + (number % OWN_PORTS.count);

async function sendOne(target: LoadTarget, localPort: number | undefined): Promise<string | undefined> {
  const { promise, resolve } = Promise.withResolvers<string | undefined>();
  using _timer = setTimeout(resolve, TIMEOUT_MS, 'no answer');
  using _socket = (target.protocol === 'UDP' ? sendUdp : sendTcp)(target, localPort, resolve);
  return await promise;
}

/** Numbering by the clock keeps the rate after a stall, and keeps the next process away from this one's ports. */
const dueNumber = (): number => Math.floor((Date.now() * REQUESTS_PER_SECOND) / 1000);

async function sendUntil(stopped: Promise<unknown>, target: LoadTarget): Promise<LoadResult> {
  const result: LoadResult = { sent: 0, lost: [] };
  const requests: Promise<void>[] = [];
  // A new Service answers only once kube-proxy has written its rules.
  let hasAnswered = false;
  const send = async (number: number): Promise<void> => {
    const [sentAtMs, counts] = [Date.now(), hasAnswered];
    const reason = await sendOne(target, pickPort(target, number, counts));
    if (counts) {
      result.sent++;
      if (reason !== undefined) result.lost.push({ sentAtMs, reason });
    } else if (reason === undefined && !hasAnswered) {
      hasAnswered = true;
      console.log('answered');
    }
  };
  let last = dueNumber();
  const timer = setInterval(() => {
    for (const due = dueNumber(); last < due;) requests.push(send(++last));
  }, TICK_MS);
  await stopped;
  clearInterval(timer);
  await Promise.all(requests);
  result.lost.sort((left, right) => left.sentAtMs - right.sentAtMs);
  return result;
}

if (import.meta.main) {
  const target = JSON.parse(process.argv[2] ?? '') as LoadTarget;
  console.log(JSON.stringify(await sendUntil(once(process.stdin.resume(), 'end'), target)));
}
