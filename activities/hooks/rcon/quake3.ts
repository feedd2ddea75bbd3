/** The remote console of Quake 3 and its descendants, on the game's own UDP port. */
import { bytes, CONNECTIONLESS, hasAt, malformed } from '../sockets/bytes.ts';
import { PasswordRefused, QUIET_MS, type RemoteConsole } from './console.ts';

const PRINT = `${CONNECTIONLESS}print\n`;
/** The protocol has only text for this, which differs between games. */
const REFUSAL = /^(?:(?:Bad|No) rcon_? ?password|Invalid password|The server must set 'rcon_password')/i;

export const quake3: RemoteConsole = {
  transport: 'udp',
  forbiddenInPassword: /[\p{Cc} "]/u,
  async run(wire, password, command) {
    // It is not resent, because a slow command would then run twice.
    wire.send(Buffer.concat([bytes(CONNECTIONLESS), Buffer.from(`rcon ${password} ${command}`)]));
    const parts: Buffer[] = [];
    for (let packet: Buffer | undefined = await wire.read(); packet; packet = await wire.poll(QUIET_MS)) {
      if (!hasAt(packet, 0, PRINT)) throw malformed('Quake3');
      parts.push(packet.subarray(PRINT.length));
    }
    const output = Buffer.concat(parts).toString();
    if (REFUSAL.test(output)) throw new PasswordRefused();
    return output;
  },
};
