/** Runs a command on a Source RCON console, and reads the count from what the game prints. */
import { ExchangeError } from '../../hooks/http/exchange.ts';
import { source } from '../../hooks/rcon/source.ts';
import { type Protocol, parseCount } from './protocol.ts';

export const rcon: Protocol = {
  transport: source.transport,
  maxBytes: 262_144,
  async count(wire, { command = '', secretValues: [password = ''] = [] }) {
    if (source.forbiddenInPassword.test(password))
      throw new ExchangeError('spec.players.passwordSecretRef: the password has a character that RCON cannot send');
    return parseConsoleCount(await source.run(wire, password, command));
  },
};

/** Each matches the first line, which no player's name can begin. */
const SUMMARIES = [
  /^(\d+)$/,
  // Minecraft's `list`, in the words of several versions.
  /^There are (\d+)(?:\/| of a max(?: of)? | out of maximum )\d+ players online/,
  // Factorio's `/players online count`, and Project Zomboid's `players`.
  /^(?:Online players|Players connected) \((\d+)\)/i,
];

/** The heading of a table with a row for each player: Conan Exiles' `ListPlayers`, and Palworld's `ShowPlayers`. */
const HEADING = /^(?:Idx +\| +Char name +\|.*|name,playeruid,steamid)$/;

/** Zero needs a statement by the game. An error, or no output at all, must not look like an empty list. */
export function parseConsoleCount(output: string): number {
  // Minecraft's plugins add codes for colors.
  const text = output.replace(/§./g, '');
  const lines = text.split('\n').flatMap((line) => line.trim() || []);
  const count = readSummary(lines) ?? countRows(lines) ?? readSourceStatus(lines);
  if (count !== undefined) return count;
  throw new ExchangeError('the output of spec.players.command is not a known form of a player count');
}

function readSummary([first = '', ...others]: string[]): number | undefined {
  if (others.length > 0 && /^\d+$/.test(first)) return undefined;
  return parseCount(SUMMARIES.map((summary) => summary.exec(first)?.[1]).find(Boolean));
}

function countRows([first = '', ...rows]: string[]): number | undefined {
  if (HEADING.test(first)) return rows.length;
  // ARK's `ListPlayers` numbers its rows from 0.
  if (first === 'No Players Connected' && rows.length === 0) return 0;
  if (/^0\. .*, /.test(first)) return 1 + rows.filter((row) => /^\d+\. /.test(row)).length;
  // Squad's `ListPlayers` goes on with those who have left.
  const end = rows.findIndex((row) => row.startsWith('----- Recently Disconnected Players'));
  return first === '----- Active Players -----' && end >= 0 ? end : undefined;
}

/** In the output of `status`, this line comes before the players' names. */
function readSourceStatus(lines: string[]): number | undefined {
  if (!lines.some((line) => /^hostname *:/.test(line))) return undefined;
  const summary = lines.find((line) => /^players *:/.test(line)) ?? '';
  return parseCount(/^players *: (\d+) (?:humans?\b|\(\d+ max\))/.exec(summary)?.[1]);
}
