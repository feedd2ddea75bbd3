/** What the remote consoles share. */
import { ExchangeError } from '../http/exchange.ts';
import type { LinkTarget, Wire } from '../sockets/link.ts';

export interface RemoteConsole extends Pick<LinkTarget, 'transport'> {
  /** Matches a character that would end the password, and make a command of the rest. */
  forbiddenInPassword: RegExp;
  /** Sends the command once, and returns its output. @throws ExchangeError, which repeats nothing of a reply. */
  run(wire: Wire, password: string, command: string): Promise<string>;
}

export class PasswordRefused extends ExchangeError {
  constructor() {
    super('the server refuses the password');
  }
}

/** Where a protocol does not mark the end of a reply, this much silence after a part of it does. */
export const QUIET_MS = 500;
