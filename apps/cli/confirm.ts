/** Asks before a command goes on past a failure, or sends a world back. */
import { createInterface } from 'node:readline';
import { readDeploymentWaiting } from '../../core/deployment/waiting.ts';
import { UserFacingError } from '../../core/errors.ts';
import { canonicalJson } from '../../core/util/canonical-json.ts';
import type { readTarget } from '../client/commands/binding.ts';
import { findKnownFailure } from '../client/commands/known-failure.ts';

type Target = Awaited<ReturnType<typeof readTarget>>;

/** Returns the answer. Undefined without a terminal. */
async function askInTerminal(question: string): Promise<string | undefined> {
  if (!process.stdin.isTTY || !process.stderr.isTTY) return undefined;
  process.stderr.write(question);
  const lines = createInterface(process.stdin);
  const { value = '' } = await lines[Symbol.asyncIterator]().next();
  lines.close();
  return value;
}

/** @throws UserFacingError unless the user agrees. */
export async function confirm(warning: string, question: string, action: string, ask = askInTerminal): Promise<void> {
  const answer = await ask(`${warning}\n${question} [y/N] `);
  if (answer === undefined) throw new UserFacingError(`${warning}\nNothing was sent. To ${action}, add --yes`);
  if (!/^y(es)?$/i.test(answer.trim())) throw new UserFacingError('Nothing was sent');
}

/** @throws UserFacingError unless there is no warning, or the user accepts it. */
export async function confirmWorlds(warning: string | undefined, ask = askInTerminal): Promise<void> {
  if (warning) await confirm(warning, 'Go back all the same?', 'go back all the same', ask);
}

/** @throws UserFacingError unless the command may be sent. */
export async function confirmFailure(verb: string, read: () => Promise<Target>, ask = askInTerminal): Promise<void> {
  const shown = await read();
  const failure = shown && findKnownFailure(shown, verb);
  if (failure === undefined) return;
  await confirm(failure.message, `Go on past this failure with ${verb}?`, `${verb} despite this failure`, ask);
  // The question may have been on screen for hours.
  if (identify(await read(), verb) !== identify(shown, verb))
    throw new UserFacingError(`The ${shown?.kind} has changed since the question, so nothing was sent`);
}

function identify(target: Target, verb: string): string {
  if (target === undefined) return '';
  const { uid, generation } = target.metadata;
  const position = (target.kind === 'Deployment' ? readDeploymentWaiting(target) : target.status)?.commands;
  return canonicalJson({ uid, generation, position, failure: findKnownFailure(target, verb)?.id });
}
