import { expect, test } from 'vitest';
import { programsFor } from './needs.ts';
import type { Project } from './parts.ts';

const ALWAYS = ['etcd', 'kube-apiserver', 'kubectl', 'temporal', 'helm'];
const NODES = ['kube-controller-manager', 'kube-scheduler', 'kwok'];

test('unit tests need no program', () => {
  expect(programsFor([{ project: 'unit', path: 'test/runner/needs.test.ts' }]).size).toBe(0);
});

test.each<[Project, string, string[]]>([
  ['integration', 'crds/validation', []],
  ['integration', 'kstatus/kstatus', ['kstatus']],
  ['integration', 'monitoring/chart', ['prometheus']],
  ['integration', 'activities/pods.full', NODES],
  ['shared', 'claims/fleets.shared', [...NODES, 'prometheus']],
])('%s: %s also needs %j', (project, name, others) => {
  const programs = programsFor([{ project, path: `test/integration/${name}.test.ts` }]);
  expect(programs).toEqual(new Set([...ALWAYS, ...others]));
});

test("Flux is built for a file that reaches it only through its folder's fixture", () => {
  const programs = programsFor([{ project: 'integration', path: 'test/integration/flux/chart.full.test.ts' }]);
  expect(programs).toContain('helm-controller');
});
