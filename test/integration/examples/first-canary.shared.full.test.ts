/** Runs the commands in examples/first-canary/README.md verbatim. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { RolloutResult } from '../../../core/rollout/types.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { commandsOf, ROOT } from './read-examples.ts';
import { shell } from './shell.ts';

const PAGE = readFileSync(join(ROOT, 'examples/first-canary/README.md'), 'utf8');

/** The commands name this namespace, so no other file may use it. */
const operator = useSharedOperator('gamedeployments,pods', 'default');

test('the first-canary commands complete a rollout', async () => {
  // No delay between commands, as if the whole block were pasted.
  const outputs: string[] = [];
  for (const command of commandsOf(PAGE)) outputs.push(await shell(operator, command));
  const details = outputs.find((text) => text.startsWith('GameDeployment'));
  expect(details).toContain('2 updated');
  expect(details).toMatch(/▶\s+1\s+pause\s+paused/);
  const handle = operator.temporal.workflow.getHandle('gamedeployment/default/arena/rollout');
  const { outcome, steps } = (await handle.result()) as RolloutResult;
  expect(outcome).toBe('Completed');
  expect(steps.map((step) => step.outcome)).toEqual(['done', 'resumed', 'done', 'elapsed', 'done']);
});

test('docs/getting-started.md uses the same commands', () => {
  const guide = readFileSync(join(ROOT, 'docs/getting-started.md'), 'utf8').replaceAll('\\\n', ' ');
  const shared = commandsOf(PAGE).filter((command) => !command.startsWith('npm'));
  for (const command of shared) expect(guide).toContain(command);
});
