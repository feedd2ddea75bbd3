import { expect, test } from 'vitest';
import { buildProgram } from './command.ts';

test.each(['abort', 'retry', 'skip'])(
  '%s refuses an empty --pod instead of acting on the whole rollout',
  async (name) => {
    const args = [name, 'gamedeployment/lobby', '-n', 'games', '--pod', '', '--temporal-address', '127.0.0.1:1'];
    await expect(buildProgram().parseAsync(args, { from: 'user' })).rejects.toMatchObject({
      message: '--pod is "": must be the name of a pod',
      exitCode: 2,
    });
  },
);
