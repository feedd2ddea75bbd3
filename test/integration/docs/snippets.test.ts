/** Checks the commands and YAML fragments of the user's pages against the real programs and schemas, without a cluster. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT } from '../../support/commands.ts';
import { findFragments, findScripts } from './snippets/code-blocks.ts';
import { checkPage } from './snippets/page.ts';
import { splitScript } from './snippets/shell-words.ts';
import { USER_PAGES } from './user-pages.ts';

const read = (path: string) => readFileSync(join(ROOT, path), 'utf8');
const block = (language: string, text: string) => `\`\`\`${language}\n${text}\n\`\`\`\n`;

test.each(USER_PAGES)('the commands and fragments in %s are valid', async (path) => {
  expect(await checkPage(read(path))).toEqual([]);
});

test('the pages have scripts and fragments to check', () => {
  const pages = USER_PAGES.map(read);
  expect(pages.flatMap(findScripts).length).toBeGreaterThan(100);
  expect(pages.flatMap(findFragments).length).toBeGreaterThan(20);
});

test.each([
  ['holdfast resum gd/lobby', "unknown command 'resum'"],
  ['holdfast resume gd/lobby --reasn x', "unknown option '--reasn'"],
  ['holdfast resume gd/lobby --via kubernets', 'Allowed choices'],
  ['holdfast get gd -o jsn', 'jsn'],
  ['holdfast resume', 'missing required argument'],
  ['holdfast vm start db web', 'too many arguments'],
  ['holdfast resume gdd/lobby', 'gdd'],
  ['holdfast resume hookrun/lobby', 'does not take the kind'],
  ['npm run -s holdfast -- doctor --al', "unknown option '--al'"],
  ['kubectl holdfast doctor --al', "unknown option '--al'"],
  ['kubectl -n games get pods --wach', 'unknown flag --wach'],
  ['kubectl exec -iz lobby -- sh -c true', 'unknown flag -z'],
  ['kubectl rollout restrat deploy/web', 'unknown command restrat'],
  ['kubectl get pods -n', '-n needs a value'],
  [`kubectl patch computenode db --type=merge -p '{"spec":{"cdrum":null}}'`, 'cdrum: unknown field'],
  ['east() { kubectl --context east "$@"; }\neast aply -f -', 'unknown command aply'],
  ['temporal workflow list --qery x', 'unknown flag --qery'],
  ['helm upgrade holdfast deploy/chart --wait --reuse-value', 'unknown flag --reuse-value'],
  ['helm upgrade holdfast deploy/chart --wait --set replicas=1,vm.enable=true', 'values.vm.enable: unknown field'],
  ['helm upgrade holdfast deploy/chart --set vm.accelerator=kvn', 'values.vm.accelerator'],
  ['helm upgrade holdfast deploy/chart --set-string image.tags="$TAG"', 'values.image.tags: unknown field'],
  ['helm upgrade holdfast deploy/chart -f examples/minecraft/chart/values.yaml', 'minecraftServer'],
  ['helm upgrade holdfast deploy/chrat', 'no file deploy/chrat'],
  ['kubectl apply --filename=examples/none.yaml', 'no file examples/none.yaml'],
  ['npm run dem', 'no script dem'],
  ['kubctl get pods', 'unknown program'],
  ['echo "unclosed', 'sh -n exited'],
])('the command `%s` is refused', async (script, problem) => {
  expect(await checkPage(block('sh', script))).toContainEqual(expect.stringContaining(problem));
});

test.each([
  ['player: { protocol: A2S }', 'unknown field'],
  ['players: { protocol: A2S, prot: query }', 'players.prot: unknown field'],
  ['players: { protocol: A3S }', 'cannot be "A3S"'],
  ['spec: { replicas: three }', 'cannot be "three"'],
  ['template: { spec: { containers: [{ name: game, imag: arena }] } }', 'containers.imag: unknown field'],
  ['steps: [{ wieght: 10 }]', 'wieght'],
  ['metadata: { annotations: { holdfast.dev/canary: "stepps: []" } }', 'fits no schema'],
  ['temporal: { adress: "temporal:7233" }', 'values.temporal.adress: unknown field'],
  ['players: { protocol: A2S', 'end with a }'],
])('the fragment `%s` is refused', async (fragment, problem) => {
  expect(await checkPage(block('yaml', fragment))).toEqual([expect.stringContaining(problem)]);
});

test('only the typed lines of a transcript are commands, also in a list', () => {
  const transcript = [
    '$ holdfast get \\',
    '  -A',
    'NAME',
    '$ kubectl create -f - <<END',
    'kind: Pod',
    'END',
    'created',
  ];
  const page = `1. Type:\n${block('console', transcript.join('\n')).replaceAll(/^(?=.)/gm, '   ')}`;
  expect(findScripts(page)).toEqual([
    { line: 2, text: 'holdfast get \\\n  -A\n' },
    { line: 2, text: 'kubectl create -f - <<END\nkind: Pod\nEND\n' },
  ]);
});

test('commands are found in pipes, loops, subshells, substitutions and here-documents', () => {
  const script = `
    A=1 a 'x y' "\\"z" \\
      w | b >file 2>&1 # c
    for n in 1 2; do (c && d "$(e "$n")"); done
    f <<EOF\nno command\nkey: $(g)\nEOF
    h`;
  const commands = [['a', 'x y', '"z', 'w'], ['b'], ['c'], ['e', '$n'], ['d', '$(...)'], ['f'], ['g'], ['h']];
  expect(splitScript(script).commands).toEqual(commands);
});
