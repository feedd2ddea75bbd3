/** Which pods get the sidecar of the Agones SDK, and how they are compared and planned. */
import { expect, it } from 'vitest';
import type { GameDeployment, GameDeploymentSpec } from '../../crds/game-deployment.ts';
import type { Pod } from '../../crds/kubernetes.ts';
import { plan } from '../../test/support/fixtures/plans.ts';
import { aPod, aWorkload, templateOf } from '../../test/support/fixtures/pods.ts';
import { makeSdkFleet, SDK_MISTAKES, SDK_NEAR_MISSES } from '../../test/support/fixtures/sdk-mistakes.ts';
import { revisionTemplateOf, toWrittenTemplate, withRevisionTemplate } from '../config-maps/template.ts';
import { conflictsWithRevision, matchesDryRunPod } from '../revisions/match-pod-template.ts';
import { findChange } from '../rollout/change.ts';
import { AGONES_SDK_ANNOTATION } from '../well-known-keys.ts';
import { SDK_CONTAINER, withRevisionSdk } from './agones-sdk.ts';
import { findSdkProblem } from './agones-sdk-problems.ts';
import { newPod } from './new-pod.ts';

type Fleet = Partial<GameDeploymentSpec['fleet']>;

const PROGRAM = { image: 'holdfast:1', listName: 'matches' };
const ON = { agonesSdk: true };
const aFleet = (fleet: Fleet, template = templateOf('game:1')) =>
  aWorkload({ template, fleet: { maxPods: 9, ...fleet } });
const revisionOf = (workload: GameDeployment, name = 'r1') => ({
  name,
  number: 1,
  template: revisionTemplateOf(workload),
});
const podOf = (workload: GameDeployment, program = PROGRAM): Pod =>
  withRevisionSdk(newPod(workload, revisionOf(workload), 'lobby-a'), workload, program);

it('changes no revision of a fleet without the sidecar', () => {
  const workload = aFleet({ agonesSdk: false });
  expect(revisionTemplateOf(workload)).toBe(workload.spec.template);
  expect(podOf(workload).spec.initContainers).toBeUndefined();
});

it('records the health settings, but not claimsPerPod', () => {
  const recorded = revisionTemplateOf(aFleet(ON));
  expect(revisionTemplateOf(aFleet({ ...ON, claimsPerPod: 4 }))).toEqual(recorded);
  expect(revisionTemplateOf(aFleet({ ...ON, agonesHealth: { disabled: true } }))).not.toEqual(recorded);
  expect(toWrittenTemplate(recorded)).toEqual(templateOf('game:1'));
});

it('ignores the annotation in a written template', () => {
  const template = { ...templateOf('game:1'), metadata: { annotations: { [AGONES_SDK_ANNOTATION]: '{}' } } };
  expect(podOf(aFleet({}, template)).spec.initContainers).toBeUndefined();
});

it("gives a pod the settings of its revision, not the spec's", () => {
  const stable = revisionOf(aFleet({ ...ON, agonesHealth: { periodSeconds: 7 } }));
  const edited = aFleet({});
  const { spec } = withRevisionSdk(newPod(edited, stable, 'lobby-a'), edited, PROGRAM);
  expect(spec.initContainers).toMatchObject([{ name: SDK_CONTAINER, image: 'holdfast:1' }]);
  expect(spec.initContainers![0]!.env).toContainEqual(
    expect.objectContaining({ value: expect.stringContaining('"periodSeconds":7') }),
  );
});

it('matches a pod of earlier flags with its template, and with no template that lacks the sidecar', () => {
  const [workload, old] = [aFleet(ON), podOf(aFleet(ON), { image: 'holdfast:0', listName: 'rooms' })];
  expect(matchesDryRunPod(withRevisionTemplate(workload), podOf(workload), old)).toBe(true);
  expect(conflictsWithRevision(workload, revisionOf(workload), old)).toBe(false);
  expect(conflictsWithRevision(workload, revisionOf(aFleet({})), old)).toBe(true);
});

const FIXED = { limits: { cpu: 1, memory: '1Gi' } };

it.each([
  ['BestEffort', [undefined], []],
  ['Burstable', [FIXED, undefined], ['requests', 'limits']],
  ['Guaranteed', [FIXED, FIXED], ['requests', 'limits']],
])("keeps the QoS class %s, and the workload's user", (_name, all, lists) => {
  const containers = all.map((resources, index) => ({ name: `game-${index}`, resources }));
  const [sidecar] = podOf(aFleet(ON, { spec: { containers, securityContext: { runAsUser: 1234 } } })).spec
    .initContainers!;
  expect(Object.keys(sidecar!.resources ?? {})).toEqual(lists);
  expect(sidecar!.securityContext).toMatchObject({ runAsUser: 1234 });
});

it.each([
  ['neither revision', {}, {}, 'game:2', 'close-gate'],
  ['the old revision', ON, {}, 'game:1', 'delete'],
  ['the new revision', {}, ON, 'game:1', 'delete'],
  ['both revisions', ON, ON, 'game:2', 'delete'],
])('plans InplaceUpdate with the sidecar in %s', (_name, before, after, image, act) => {
  const revisions = [revisionOf(aFleet(before)), revisionOf(aFleet(after, templateOf(image)), 'r2')];
  const pod = aPod('r1').build();
  pod.metadata.annotations = revisions[0]!.template.metadata?.annotations;
  const spec = { updateStrategy: { type: 'InplaceUpdate' as const, maxUnavailable: 1, maxSurge: 0 } };
  expect(plan({ spec, revisions, pods: [pod] }).moves).toMatchObject([{ act }]);
});

it("names the field, not the annotation, in a rollout's record", () => {
  const live = aFleet(ON);
  const change = findChange({ live, before: templateOf('game:1'), after: revisionTemplateOf(live), nowMs: 0 });
  expect(change.paths).toEqual(['spec.fleet.agonesSdk']);
});

function findProblem(changes: Record<string, unknown>): string | undefined {
  const workload = makeSdkFleet(changes) as unknown as GameDeployment;
  return findSdkProblem(workload, revisionTemplateOf(workload));
}

it.each(SDK_MISTAKES)('refuses %s', (path, changes) => expect(findProblem(changes)).toContain(` ${path} `));

it.each(SDK_NEAR_MISSES)('accepts %s', (_name, changes) => expect(findProblem(changes)).toBeUndefined());

it("starts the sidecar by a command, and adds its probes' port to those that the template leaves out of a mesh", () => {
  const key = 'traffic.sidecar.istio.io/excludeInboundPorts';
  const workload = aFleet(ON, { ...templateOf('game:1'), metadata: { annotations: { [key]: '8080' } } });
  const pod = podOf(workload);
  expect(pod.spec.initContainers![0]!.startupProbe).toHaveProperty('exec');
  expect(pod.metadata.annotations![key]).toBe('8080,9359');
  expect(conflictsWithRevision(workload, revisionOf(workload), pod)).toBe(false);
});

it('starts the sidecar first, and gives init containers its variables', () => {
  const initContainers = [
    { name: 'config', image: 'config:1', env: [{ name: 'AGONES_SDK_HTTP_PORT', value: '9358' }] },
    { name: 'logs', image: 'logs:1', restartPolicy: 'Always' },
  ];
  const template = templateOf('game:1');
  const workload = aFleet(ON, { ...template, spec: { ...template.spec, initContainers } });
  const pod = podOf(workload);
  const [sidecar, , logs] = pod.spec.initContainers!;
  expect(sidecar!.name).toBe(SDK_CONTAINER);
  expect(logs!.env).toMatchObject([{ name: 'AGONES_SDK_GRPC_PORT' }, { name: 'AGONES_SDK_HTTP_PORT' }]);
  expect(conflictsWithRevision(workload, revisionOf(workload), pod)).toBe(false);
});
