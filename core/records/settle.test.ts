import { expect, test } from 'vitest';
import type { CommandSpec, CommandStatus } from '../../crds/command.ts';
import { aCommand, at } from '../../test/support/fixtures/commands.ts';
import { provesRequester } from './settle.ts';

const RECORD = {
  ...{ namespace: 'games', kind: 'GameDeployment', name: 'lobby', pod: 'lobby-0' },
  stop: { time: at(0), podUid: 'uid-0', cause: 'Restart', isForced: false, user: 'ana', reason: 'lag' },
} as const;
const APPLIED: CommandStatus = { phase: 'Applied', targetUid: 'uid-lobby' };

const proves = (spec: Partial<CommandSpec>, status = APPLIED): boolean =>
  provesRequester(aCommand({ verb: 'restart', reason: 'lag', ...spec }, status), RECORD);

test.each([{}, { pod: 'lobby-0' }, { pod: 'lobby-0', podUid: 'uid-0' }])('a Command with %j proves the name', (spec) =>
  expect(proves(spec)).toBe(true),
);

test.each<Partial<CommandSpec>>([
  { verb: 'resume' },
  { user: 'ben' },
  { force: true },
  { reason: undefined },
  { pod: 'lobby-1' },
  { pod: 'lobby-0', podUid: 'uid-earlier' },
  { target: { kind: 'GameDeployment', name: 'arena' } },
  { target: { kind: 'GameStatefulSet', name: 'lobby' } },
])('a Command with %o proves nothing', (spec) => expect(proves(spec)).toBe(false));

test.each<CommandStatus>([
  { phase: 'Applied' },
  { ...APPLIED, phase: 'Rejected' },
  { ...APPLIED, phase: 'Expired', reason: 'NotDelivered' },
])('a Command with the status %j proves nothing', (status) => expect(proves({}, status)).toBe(false));
