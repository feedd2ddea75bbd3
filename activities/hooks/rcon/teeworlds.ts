/** The external console of Teeworlds and DDNet, on `ec_port`. It has no replies, but streams the server's log. */
import { randomUUID } from 'node:crypto';
import { ExchangeError } from '../http/exchange.ts';
import { bytes, malformed } from '../sockets/bytes.ts';
import type { Wire } from '../sockets/link.ts';
import { PasswordRefused, type RemoteConsole } from './console.ts';

/** The server logs the login, and each command before it runs it. */
const OWN_LINE = /^.{0,40}\b(?:econ|server)\]?: (?:Client authed|cid=\d+ (?:authed|cmd=)|client_id=\d+ \S+ command=)/;
/** An empty DDNet server looks at its console once a second. */
const HANG_UP_MS = 2000;

export const teeworlds: RemoteConsole = {
  transport: 'tcp',
  forbiddenInPassword: /\p{Cc}/u,
  async run(wire, password, command) {
    const lines = readLines(wire);
    const nextLine = async (): Promise<string> => (await lines.next()).value;
    if (!(await nextLine()).startsWith('Enter password')) {
      throw new ExchangeError('the console does not ask for a password: it is in use, or this is not its port');
    }
    wire.send(Buffer.from(`${password}\n`));
    const verdict = await nextLine();
    if (verdict.startsWith('Wrong password')) {
      await hangUp(wire);
      throw new PasswordRefused();
    }
    if (!verdict.startsWith('Authentication successful')) throw malformed('Teeworlds');
    // Random, because the log includes what players say.
    const end = randomUUID();
    wire.send(Buffer.from(`${command}\necho ${end}\n`));
    const output: string[] = [];
    for (let line = await nextLine(); !line.includes(end); line = await nextLine()) {
      if (!OWN_LINE.test(line)) output.push(line);
    }
    await hangUp(wire);
    return output.join('\n');
  },
};

/** The server admits one client for each address, so the next login has to find this one gone. */
async function hangUp(wire: Wire): Promise<void> {
  wire.stream?.end();
  while (await wire.poll(HANG_UP_MS));
}

/** The server pads its line ends with NULs. */
async function* readLines(wire: Wire): AsyncGenerator<string, never> {
  let unfinished = '';
  for (;;) {
    const [first, ...others] = (await wire.read()).toString('latin1').split('\n');
    const lines = [unfinished + first, ...others];
    unfinished = lines.pop() ?? '';
    for (const line of lines) yield bytes(line).toString().replaceAll('\0', '').trimEnd();
  }
}
