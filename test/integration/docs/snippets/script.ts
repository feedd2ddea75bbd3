/** Checks the commands of a shell script, without running any of them. */
import { globSync } from 'node:fs';
import packageJson from '#package.json' with { type: 'json' };
import { run } from '../../../../tools/devstack/run.ts';
import { ROOT } from '../../../support/commands.ts';
import { checkHelmValues } from './chart-values.ts';
import { checkFragment } from './fragment.ts';
import { checkHoldfast } from './holdfast-command.ts';
import { parseCommandLine } from './program-help.ts';
import { isDynamic, type Script, splitScript } from './shell-words.ts';

/** The programs of which only the shell syntax is checked, by the reason. */
const ONLY_SYNTAX: Readonly<Record<string, readonly string[]>> = {
  'the shell has them built in': ['cd', 'echo', 'export', 'printf', 'umask'],
  'every Linux has them': ['cat', 'date', 'grep', 'sed', 'sha256sum', 'sleep', 'tar'],
  "their versions differ between users' machines": ['curl', 'docker', 'git', 'jq', 'nc', 'openssl', 'yq'],
  'only some tests on servers install them': ['argocd', 'cosign', 'restic', 'qemu-img'],
  'the tests do not install them': ['kind', 'k3s', 'oauth2-proxy', 'guestfish'],
  'they run on the platform that a VM leaves': ['openstack', 'pvesm'],
};

const REPOSITORY_PATH = /(?<=^|=)(?:\.\/)?(?:crds|deploy|docs|examples|test|tools)\/[\w./*-]*$/;

function checkPaths([program, ...args]: string[]): string[] {
  const paths = [program ?? '', ...args].flatMap((word) => REPOSITORY_PATH.exec(word)?.[0] ?? []);
  // Elsewhere, `deploy/web` is a Deployment.
  const isFile = (path: string): boolean => program === 'helm' || !/^deploy\/[\w-]+$/.test(path);
  return paths
    .filter((path) => isFile(path) && globSync(path, { cwd: ROOT }).length === 0)
    .map((path) => `no file ${path}`);
}

function checkNpm(args: string[]): string[] {
  const [command = '', script = ''] = args.filter((arg) => !arg.startsWith('-'));
  if (command !== 'run')
    return ['ci', 'install', 'pack', 'test'].includes(command) ? [] : [`unknown command ${command}`];
  if (script === 'holdfast') return checkHoldfast(args.slice(args.indexOf(script) + 1).filter((arg) => arg !== '--'));
  return script in packageJson.scripts ? [] : [`no script ${script} in package.json`];
}

async function checkKubectl(args: string[]): Promise<string[]> {
  if (args[0] === 'holdfast') return checkHoldfast(args.slice(1));
  const { operands, flags, problems } = await parseCommandLine('kubectl', args);
  // A JSON patch is a list of operations, and any other patch is a fragment of its object.
  const patches = flags.filter(({ name, value }) => ['-p', '--patch'].includes(name) && !/^\s*\[/.test(value));
  const fragments = operands[0] === 'patch' ? patches.filter(({ value }) => !isDynamic(value)) : [];
  return [...problems, ...fragments.flatMap(({ value }) => checkFragment(value))];
}

async function checkProgram([program = '', ...args]: string[], functions: Script['functions']): Promise<string[]> {
  switch (program) {
    case 'holdfast':
      return checkHoldfast(args);
    case 'kubectl':
      return await checkKubectl(args);
    case 'helm': {
      const line = await parseCommandLine(program, args);
      return [...line.problems, ...checkHelmValues(line)];
    }
    case 'temporal':
      return (await parseCommandLine(program, args)).problems;
    case 'npm':
      return checkNpm(args);
    case 'sudo':
      return await checkProgram(args, functions);
  }
  // A function such as `member() { kubectl --context east "$@"; }` passes its arguments on.
  const body = functions.get(program)?.flatMap((word) => (word === '$@' ? args : [word]));
  if (body !== undefined) return await checkProgram(body, functions);
  const isKnown = REPOSITORY_PATH.test(program) || Object.values(ONLY_SYNTAX).flat().includes(program);
  return isKnown ? [] : ['unknown program: check it in snippets/script.ts, or list it there with a reason'];
}

/** Adds the script's functions to `functions`, for the later scripts of its page. */
export async function checkScript(text: string, functions: Script['functions'] = new Map()): Promise<string[]> {
  const syntaxError = await run('sh', ['-n'], { input: text }).then(() => undefined, String);
  if (syntaxError !== undefined) return [syntaxError];
  const script = splitScript(text);
  for (const [name, body] of script.functions) functions.set(name, body);
  const problems = script.commands.map(async (words) =>
    [...checkPaths(words), ...(await checkProgram(words, functions))].map(
      (problem) => `${words.join(' ')}: ${problem}`,
    ),
  );
  return (await Promise.all(problems)).flat();
}
