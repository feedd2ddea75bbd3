/** Builds and reads the packets of game protocols. */
import { ExchangeError } from '../http/exchange.ts';

/** Begins a packet outside a connection, in the engines that descend from Quake and in Teeworlds. */
export const CONNECTIONLESS = '\xff\xff\xff\xff';

/** One byte for each character. */
export const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');

export const hasAt = (packet: Buffer, offset: number, text: string): boolean =>
  packet.toString('latin1', offset, offset + text.length) === text;

export const malformed = (protocol: string): ExchangeError => new ExchangeError(`the reply is not valid ${protocol}`);

/** The offset after `count` NUL-terminated strings, or Infinity if the packet ends first. */
export function skipStrings(packet: Buffer, start: number, count: number): number {
  let offset = start;
  for (let index = 0; index < count; index += 1) {
    offset = packet.indexOf(0, offset) + 1;
    if (offset === 0) return Number.POSITIVE_INFINITY;
  }
  return offset;
}
