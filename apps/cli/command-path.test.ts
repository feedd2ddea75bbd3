import { expect, test } from 'vitest';
import type { CommandRequest } from '../client/commands/submit.ts';
import { type Paths, sendCommand } from './command-path.ts';

test('a Temporal address alone does not send a Command to the current context', async () => {
  const sent = sendCommand({ temporalAddress: '127.0.0.1:1' }, {} as CommandRequest, {} as Paths<void>);
  await expect(sent).rejects.toMatchObject({ exitCode: 2, message: expect.stringContaining('add --via temporal') });
});
