import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { buildProgram } from '../command.ts';
import { findCandidates, type NameLookup } from './candidates.ts';
import { fromOutline, toOutline } from './outline.ts';
import { SCRIPTS } from './scripts.ts';

const lookup: NameLookup = async (query, { namespace = 'default' }) => {
  if (query.of === 'objects') return [`${query.kind.toLowerCase()}-in-${namespace}`];
  return query.of === 'containers' ? [`game-of-${query.workload.join('/')}`] : [`one-of-${query.of}`];
};

const program = await buildProgram();
const prebuilt = fromOutline(JSON.parse(JSON.stringify(toOutline(program))));

test.each([
  ['res', ['restart', 'resume', 'restore']],
  ['set ', ['image']],
  ['status --t', ['--timeout', '--temporal-address', '--temporal-namespace']],
  ['pause ', ['gamedeployment/', 'gamestatefulset/', 'deployment/', 'release/']],
  ['status b', ['backup/']],
  ['restart ', ['gamedeployment/', 'gamestatefulset/', 'deployment/']],
  ['resume release/', ['release/release-in-default']],
  ['status gs', ['gsts/']],
  ['claim ', ['gamedeployment/']],
  ['unclaim --id a gd/', ['gd/gamedeployment-in-default']],
  ['get hook', ['hookrun']],
  ['status --timeout 5m gd/', ['gd/gamedeployment-in-default']],
  ['get -w -n games deploy ', ['deployment-in-games']],
  ['get --namespace=games hook/h', ['hook/hookrun-in-games']],
  ['get -n ', ['one-of-namespaces']],
  ['get --context=', ['--context=one-of-contexts']],
  ['get gd -o y', ['yaml']],
  ['set image gd/lobby ', ['game-of-gd/lobby=']],
  ['set image gd lobby a=b ', ['game-of-gd/lobby=']],
  ['plan -f x --fail-on re', ['recreate', 'restart']],
  ['plan --dry-run=', ['--dry-run=server', '--dry-run=client']],
  ['plan -f ', []],
  ['vm start ', ['computenode-in-default']],
  ['completion ', ['bash', 'zsh', 'fish']],
  ['resume gd/lobby ', []],
  ['get pods/', []],
  ['get --kubeconfig ', []],
])('completes "%s"', async (line, want) => {
  for (const each of [program, prebuilt]) expect(await findCandidates(each, line.split(' '), lookup)).toEqual(want);
});

/** bash passes only the text after the last = or : as the current word. */
test.each([
  ['holdfast stat', 'stat', 'status', '<status >'],
  ['holdfast status ', '', 'gd/', '<gd/>'],
  ['holdfast get --context=arn:a', 'a', '--context=arn:aws', '<aws >'],
])('the bash script completes "%s"', (line, word, candidate, want) => {
  const script = `${SCRIPTS.bash}
    holdfast() { [[ "holdfast \${*:2}" == "$COMP_LINE" ]] && echo '${candidate}'; }
    COMP_LINE='${line}' COMP_POINT=${line.length}
    _holdfast holdfast '${word}'
    printf '<%s>' "\${COMPREPLY[@]}"`;
  expect(String(execFileSync('bash', ['-c', script]))).toBe(want);
});
