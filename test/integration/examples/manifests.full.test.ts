/** Validates the example manifests on a real API server, and checks that they cover every workload field. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { validateHookTemplate } from '../../../core/hooks/validation.ts';
import { isGameStatefulSet } from '../../../core/kinds.ts';
import { newPod } from '../../../core/pods/new-pod.ts';
import { newVolumeClaim, volumeClaimNames } from '../../../core/pods/volume-claims.ts';
import { KIND_DEFINITIONS, toCustomResourceDefinition } from '../../../crds/definition.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import { findGatewayCrds } from '../../../tools/devstack/gateway/crds.ts';
import { type CustomResourceServer, startCustomResourceServer } from '../crds/custom-resource-server.ts';
import { unusedFields } from '../crds/unused-fields.ts';
import { commandsOf, readExamples } from './read-examples.ts';

const EXAMPLES = readExamples();

/** Fields that no example uses, with the reason. */
const EXCEPTIONS: Readonly<Record<string, string>> = {
  'GameDeployment.spec.fleet.claimsPerPod': 'described in docs/guides/match-servers.md',
  'GameDeployment.spec.fleet.agonesSdk': 'described in docs/guides/moving-from-agones.md',
  'GameDeployment.spec.fleet.agonesHealth': 'described in docs/guides/moving-from-agones.md',
  'GameDeployment.spec.fleet.counters': 'described in docs/reference/allocator.md',
  'GameDeployment.spec.fleet.lists': 'described in docs/reference/allocator.md',
  'GameDeployment.spec.hostPorts[].with': 'examples/world shows the same field of a GameStatefulSet',
  'GameDeployment.spec.serviceTemplate': 'described in docs/reference/game-deployment.md',
  'GameDeployment.spec.players.path': 'only for HTTP, which the game in examples/ddnet does not speak',
  'GameDeployment.spec.players.jsonPath': 'only for HTTP, like path',
  'GameDeployment.spec.players.headers': 'described in docs/reference/players.md',
  'GameDeployment.spec.players.body': 'described in docs/reference/players.md',
  'GameDeployment.spec.players.tls': 'described in docs/reference/players.md',
  'GameDeployment.spec.players.command': 'described in docs/reference/players.md',
  'GameDeployment.spec.players.passwordSecretRef': 'described in docs/reference/players.md',
  'GameDeployment.spec.players.containers': 'described in docs/reference/players.md',
  'GameDeployment.spec.players.maxWaitSeconds': 'described in docs/reference/players.md',
  'GameDeployment.spec.players.countdown': 'described in docs/reference/players.md',
  'GameDeployment.spec.players.leaveServices': 'described in docs/reference/players.md',
  'GameDeployment.spec.config[].settleSeconds': 'described in docs/guides/configuration.md',
  'GameDeployment.spec.config[].rollback': 'written by holdfast rollback',
  'GameDeployment.spec.updateStrategy.canary.steps[].ordinals': 'refused, because only a GameStatefulSet has ordinals',
  'GameDeployment.spec.preDeleteUpdateStrategy.causes': 'described in docs/reference/stopping-a-game.md',
  'GameDeployment.status': 'written by Holdfast; test/integration/crds/manifests covers it',
  'GameStatefulSet.spec.serviceTemplate.metadata': 'described in docs/reference/game-deployment.md',
  'GameStatefulSet.spec.serviceTemplate.spec.ports[].protocol': 'described in docs/reference/game-deployment.md',
  'GameStatefulSet.spec.serviceTemplate.spec.ports[].targetPort': 'described in docs/reference/game-deployment.md',
  'GameStatefulSet.spec.serviceTemplate.spec.ports[].appProtocol': 'described in docs/reference/game-deployment.md',
  'GameStatefulSet.spec.serviceTemplate.spec.allocateLoadBalancerNodePorts':
    'described in docs/reference/game-deployment.md',
  'GameStatefulSet.spec.serviceTemplate.spec.externalTrafficPolicy': 'described in docs/reference/game-deployment.md',
  'GameStatefulSet.spec.serviceTemplate.spec.internalTrafficPolicy': 'described in docs/reference/game-deployment.md',
  'GameStatefulSet.spec.serviceTemplate.spec.ipFamilies': 'described in docs/reference/game-deployment.md',
  'GameStatefulSet.spec.serviceTemplate.spec.ipFamilyPolicy': 'described in docs/reference/game-deployment.md',
  'GameStatefulSet.spec.serviceTemplate.spec.loadBalancerClass': 'described in docs/reference/game-deployment.md',
  'GameStatefulSet.spec.serviceTemplate.spec.loadBalancerIP': 'described in docs/reference/game-deployment.md',
  'GameStatefulSet.spec.serviceTemplate.spec.loadBalancerSourceRanges':
    'described in docs/reference/game-deployment.md',
  'GameStatefulSet.spec.serviceTemplate.portRange': 'described in docs/reference/game-deployment.md',
  'GameStatefulSet.spec.serviceTemplate.whenScaled': 'described in docs/reference/game-deployment.md',
  'GameStatefulSet.spec.players': 'examples/ddnet shows the same field of a GameDeployment',
  'GameDeployment.spec.backupOnStop': 'described in docs/guides/world-backups.md',
  'GameStatefulSet.spec.backupOnStop': 'described in docs/guides/world-backups.md',
  'GameStatefulSet.spec.config': 'examples/settings shows the same field of a GameDeployment',
  'GameStatefulSet.status': 'written by Holdfast; test/integration/crds/manifests covers it',
};

let server: CustomResourceServer;
beforeAll(async () => {
  // ComputeClusters have no namespace.
  server = await startCustomResourceServer(['kube-apiserver']);
  await server.kubectl(['apply', '--server-side', '-f', await findGatewayCrds()]);
  await server.kubectl(['wait', '--for=condition=Established', '--timeout=-1s', 'crds', '--all']);
});
afterAll(() => server?.stop());

const dryRunCreate = (object: KubernetesObject) =>
  server.kubectl(['create', '--dry-run=server', '-f', '-'], JSON.stringify(object));

async function getStoredSpec({ kind = '', metadata }: KubernetesObject): Promise<unknown> {
  const { stdout } = await server.kubectl(['get', kind, metadata.name, '-o', 'json']);
  return JSON.parse(stdout).spec ?? {};
}

/** Builds the first pod and the claims that Holdfast would create. */
function buildPodAndClaims(workload: GameWorkload): KubernetesObject[] {
  const { name } = workload.metadata;
  const owned = { ...workload, metadata: { ...workload.metadata, uid: 'an-owner' } };
  const pod = newPod(owned, { name: `${name}-1`, number: 1, template: workload.spec.template }, `${name}-0`);
  const claims = isGameStatefulSet(owned)
    ? volumeClaimNames(owned, `${name}-0`).map((claim) => newVolumeClaim(owned, `${name}-0`, claim))
    : [];
  return [pod, ...claims.filter((claim) => claim !== undefined)];
}

describe.each(EXAMPLES)('examples/$folder', ({ files, readme, objects, workloads, hookTemplates }) => {
  test('the README applies every manifest without warnings', async () => {
    const applied = commandsOf(readme)
      .map((command) => command.split(/\s+/).slice(1))
      .filter(([verb]) => verb === 'apply');
    expect(applied.flat()).toEqual(expect.arrayContaining(files));
    for (const args of applied) expect(await server.kubectl(args)).toMatchObject({ code: 0, stderr: '' });
    for (const object of objects) expect(await getStoredSpec(object)).toMatchObject(object.spec ?? {});
  });

  test('the pods and claims built from its templates are valid', async () => {
    for (const object of workloads.flatMap(buildPodAndClaims))
      expect(await dryRunCreate(object)).toMatchObject({ code: 0, stderr: '' });
  });

  test('its HookTemplates are valid, and every referenced one exists', () => {
    const problems = Object.values(hookTemplates).flatMap(({ spec }) => validateHookTemplate(spec));
    expect(problems).toEqual([]);
    const referenced = [...JSON.stringify(objects).matchAll(/"templateName":"([^"]+)"/g)].map(([, name]) => name);
    expect(Object.keys(hookTemplates)).toEqual(expect.arrayContaining(referenced));
  });
});

const WORKLOAD_KINDS = KIND_DEFINITIONS.filter(({ hasScale }) => hasScale);

describe.each(WORKLOAD_KINDS)('$kind', (definition) => {
  const { kind } = definition;
  const objects = EXAMPLES.flatMap(({ workloads }) => workloads).filter((workload) => workload.kind === kind);
  const schema = toCustomResourceDefinition(definition).spec.versions[0]?.schema.openAPIV3Schema ?? {};

  test('the examples use every field not listed in EXCEPTIONS', () => {
    const unused = unusedFields(schema, objects, kind);
    expect(unused).toEqual(Object.keys(EXCEPTIONS).filter((path) => path.startsWith(`${kind}.`)));
  });

  test('the examples use every update type', () => {
    const types = schema.properties?.spec?.properties?.updateStrategy?.properties?.type?.enum ?? [];
    expect(types.length).toBeGreaterThan(0);
    expect(objects.map(({ spec }) => spec.updateStrategy?.type)).toEqual(expect.arrayContaining(types));
  });
});
