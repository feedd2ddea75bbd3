import { expect, test } from 'vitest';
import { parseConsoleCount } from './rcon.ts';

const squad = (...rows: string[]): string =>
  [
    '----- Active Players -----',
    ...rows,
    '----- Recently Disconnected Players [Max of 15] -----',
    'ID: 9 | Name: gone',
  ].join('\n');
const status = (players: string): string =>
  `hostname: x\nmap     : dust\nplayers : ${players}\n#  2 "players : 0 humans" active\n`;
const CONAN = 'Idx | Char name | Player name | User ID | Platform ID | Platform Name\r\n';

test.each([
  ['There are 0 of a max of 20 players online: ', 0],
  ['There are 2 of a max of 20 players online: ana, bo', 2],
  ['There are 1/20 players online:ana', 1],
  ['§6There are §c3§6 out of maximum §c20§6 players online.\n§6default§r: ana, bo, cy', 3],
  ['Online players (0):\n', 0],
  ['Online players (1):\n  ana (online)\n', 1],
  ['Players connected (2): \n-ana\n-bo\n', 2],
  ['No Players Connected \n ', 0],
  ['\n0. No Players Connected, 76561198000000001\n1. bo, 0002a1b2\n ', 2],
  [squad(), 0],
  [squad('ID: 0 | Name: ----- Recently Disconnected Players', 'ID: 1 | Name: bo'), 2],
  [status('0 humans, 2 bots (12/0 max) (hibernating)'), 0],
  [status('1 human, 0 bots (24 max)'), 1],
  [status('4 (16 max)'), 4],
  ['Server:  Running\n----- Status -----\nhostname : x\nplayers  : 10 humans, 1 bots (0 max)\n', 10],
  [CONAN, 0],
  [`${CONAN}  0 | Ana | ana#1 | A-1 | 76561198000000001 | STEAM\r\n`, 1],
  ['name,playeruid,steamid\nana,1,76561198000000001\n', 1],
  ['12\n', 12],
])('reads %j', (output, count) => {
  expect(parseConsoleCount(output)).toBe(count);
});

test.each([
  '',
  ' \n',
  'Unknown command "list"',
  'Server received, But no response!! \n ',
  // Those who have ever played.
  'Players (0):',
  // One player is hidden.
  'There are 0/1 out of maximum 20 players online.',
  '0\nan error',
  '[CHAT] ana: Online players (0):',
  'No Players Connected\n0. ana, 76561198000000001',
  '----- Active Players -----\n',
  'players : 0 humans',
  status('many'),
])('takes %j for no answer', (output) => {
  expect(() => parseConsoleCount(output)).toThrow('the output of spec.players.command is not a known form');
});
