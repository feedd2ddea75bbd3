/** The commands that a user types, run against a stack from the root of the checkout. Each throws if it fails. */
import { join } from 'node:path';
import { childEnvironment } from '../../tools/devstack/child-environment.ts';
import { run } from '../../tools/devstack/run.ts';
import { waitFor } from '../../tools/devstack/wait.ts';
import { getDirectly } from './api-reader.ts';
import { runCli } from './cli.ts';
import { HANG_LIMIT_MS } from './hang-limit.ts';

export const ROOT = join(import.meta.dirname, '..', '..');

export type Commands = ReturnType<typeof commandsFor>;

/** The tests' manifests are written for the namespace `default`. As input, they get `namespace` instead. */
export function commandsFor(stackEnv: Record<string, string | undefined>, namespace = 'default') {
  const toNamespace = (key: string, value: unknown) => (key === 'namespace' && value === 'default' ? namespace : value);
  const env = childEnvironment({
    ...stackEnv,
    PATH: `${stackEnv.DEVSTACK_BIN}:${process.env.PATH}`,
    KUBECACHEDIR: `${stackEnv.DEVSTACK_DIR}/kubectl-cache`,
  });
  const exec = (command: string, args: readonly string[], input?: unknown) =>
    run(command, args, { cwd: ROOT, env, input: JSON.stringify(input, toNamespace) });
  const kubectl = (...args: string[]) => exec('kubectl', args);
  const get = async (...args: string[]) =>
    (await getDirectly(stackEnv.KUBECONFIG!, args)) ?? JSON.parse(await kubectl('get', ...args, '--output=json'));
  return {
    namespace,
    exec,
    kubectl,
    /** For a pod that comes back under its name. `kubectl delete` can miss the deletion, and then waits for that of the successor. */
    async deleteNamedPod(name: string) {
      const readUid = () => kubectl('get', 'pod', name, '--ignore-not-found', '--output=jsonpath={.metadata.uid}');
      const uid = await readUid();
      await kubectl('delete', 'pod', name, '--wait=false');
      await waitFor(async () => (await readUid()) !== uid, {
        what: `the deletion of ${name}`,
        timeoutMs: HANG_LIMIT_MS,
      });
    },
    get,
    apply: (object: object) => exec('kubectl', ['apply', '-f', '-'], object),
    applyAs: (manager: string, object: object, ...flags: string[]) =>
      exec('kubectl', ['apply', '--server-side', `--field-manager=${manager}`, ...flags, '-f', '-'], object),
    helm: (args: string[], values?: object) => exec('helm', values ? [...args, '--values=-'] : args, values),
    /** Returns a failure, instead of throwing it. */
    tryHoldfast: (...args: string[]) => runCli(args, env),
    async holdfast(...args: string[]) {
      const { code, stdout, stderr } = await runCli(args, env);
      if (code !== 0) throw new Error(`holdfast ${args[0]} exited with ${code}:\n${(stdout + stderr).trimEnd()}`);
      return stdout;
    },
    setImage(workload: string, value: string) {
      const patch = [{ op: 'replace', path: '/spec/template/spec/containers/0/image', value }];
      return kubectl('patch', workload, '--type=json', '--patch', JSON.stringify(patch));
    },
    async waitFor(object: string, condition: string) {
      try {
        await kubectl('wait', object, `--for=condition=${condition}`, `--timeout=${HANG_LIMIT_MS}ms`);
      } catch (cause) {
        throw new Error(`${object} is not ${condition}:\n${await kubectl('describe', object)}`, { cause });
      }
    },
  };
}
