/**
 * A game that knows only Agones. With `SDK_PROTOCOL=HTTP` it uses the HTTP API instead of the official SDK.
 * A player sends a line such as `["reserve", 5]`, and gets one with `result` or `error`.
 */
import { once } from 'node:events';
import { globSync } from 'node:fs';
import { createServer } from 'node:net';
import { createInterface } from 'node:readline';
import { connectOverGrpc, connectOverHttp, type View } from './sdk.ts';

/** Real games do not open a stream again. */
function exit(cause: unknown): void {
  console.error('the connection to the SDK has broken:', cause);
  process.exit(1);
}

process.on('SIGTERM', () => process.exit(0));
const sdk = process.env.SDK_PROTOCOL === 'HTTP' ? connectOverHttp(exit) : await connectOverGrpc(exit);
const atStart = await sdk.calls.get();
const seen: (View & { atMs: number })[] = [];
/** The data of each match. */
const rooms: (string | undefined)[] = [];
const timeOf = (view?: View) => view?.annotations['agones.dev/last-allocated'];
// Ready must not overtake the watch, or that would miss the first state.
await new Promise<void>((resolve) =>
  sdk.watch((view) => {
    if (timeOf(view) !== timeOf(seen.at(-1))) rooms.push(view.annotations.data);
    seen.push({ ...view, atMs: Date.now() });
    resolve();
  }),
);
const pings = setInterval(sdk.ping, 1000);

const commands = {
  ...sdk.calls,
  atStart: () => atStart,
  seen: () => seen,
  rooms: () => rooms,
  /** Each call that takes room waits for a write, which calls that are made together share. */
  seatAll: (players: string[]) =>
    Promise.all(players.flatMap((each) => [sdk.calls.addListValue('players', each), sdk.calls.addToCount('seats', 1)])),
  stopPings: () => clearInterval(pings),
  findTokens: () => globSync('/{run,var}/**/token'),
};
export type GameCommands = typeof commands;

const server = createServer({ noDelay: true }, async (player) => {
  try {
    for await (const line of createInterface(player)) {
      const [name, ...args] = JSON.parse(line) as [keyof GameCommands];
      const answer = await Promise.resolve(Reflect.apply(commands[name], undefined, args)).then(
        (result) => ({ result }),
        (error) => ({ error: String(error) }),
      );
      player.write(`${JSON.stringify(answer)}\n`);
    }
  } catch {
    player.destroy();
  }
});
await once(server.listen(7654), 'listening');
await sdk.calls.ready();
