/** The commands that a user types, run against a stack from the root of the checkout. Each throws if it fails. */
import { join } from 'node:path';
import { childEnvironment } from '../../devstack/child-environment.ts';
import { run } from '../../devstack/run.ts';

export const ROOT = join(import.meta.dirname, '..', '..');

export type Commands = ReturnType<typeof commandsFor>;

export function commandsFor(stackEnv: Record<string, string | undefined>) {
  const env = childEnvironment({
    ...stackEnv,
    PATH: `${stackEnv.DEVSTACK_BIN}:${process.env.PATH}`,
    KUBECACHEDIR: `${stackEnv.DEVSTACK_DIR}/kubectl-cache`,
  });
  const exec = (command: string, args: readonly string[], input?: unknown) =>
    run(command, args, { cwd: ROOT, env, input: JSON.stringify(input) });
  const kubectl = (...args: string[]) => exec('kubectl', args);
  const get = async (...args: string[]) => JSON.parse(await kubectl('get', ...args, '--output=json'));
  return {
    exec,
    kubectl,
    get,
    apply: (object: object) => exec('kubectl', ['apply', '-f', '-'], object),
    helm: (args: string[], values?: object) => exec('helm', values ? [...args, '--values=-'] : args, values),
    holdfast: (...args: string[]) => exec(process.execPath, ['cli/main.ts', ...args]),
    setImage(workload: string, value: string) {
      const patch = [{ op: 'replace', path: '/spec/template/spec/containers/0/image', value }];
      return kubectl('patch', workload, '--type=json', '--patch', JSON.stringify(patch));
    },
    async waitFor(object: string, condition: string) {
      try {
        await kubectl('wait', object, `--for=condition=${condition}`, '--timeout=10m');
      } catch (cause) {
        throw new Error(`${object} is not ${condition}:\n${await kubectl('describe', object)}`, { cause });
      }
    },
  };
}
