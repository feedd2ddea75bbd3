/** `kubectl apply` and `holdfast plan` both say that a canary annotation has no effect. */
import { expect, test } from 'vitest';
import { IGNORED_ANNOTATION, NOT_CONTROLLED } from '../../../core/rollout/ignored-annotation.ts';
import { CANARY_ANNOTATION, CANARY_ANNOTATION_POLICY } from '../../../crds/api.ts';
import { useSharedOperator } from '../../support/shared-operator.ts';
import { IS_FULL, variants } from '../../support/tier.ts';
import { kubectlWithWarnings } from '../deployment/fixture.ts';
import { renderChart } from '../install/render-chart.ts';
import { aManifest, type Kind, planAll } from '../plan/fixture.ts';

const cluster = useSharedOperator('gamedeployments,deployments');

const ANNOTATED = { annotations: { [CANARY_ANNOTATION]: 'steps: [{canaryReplicas: 1}, {pause: {}}]' } };

function build(kind: string, place: 'metadata' | 'podMetadata' = 'metadata'): object {
  const manifest = aManifest('db', { kind: kind as Kind, [place]: ANNOTATED });
  return kind.startsWith('Game') ? manifest : { ...manifest, apiVersion: 'apps/v1' };
}

const apply = (manifest: object) => kubectlWithWarnings(cluster, ['apply', '--dry-run=server', '-f', '-'], manifest);

async function plan(manifest: object, dryRun: 'server' | 'client' = 'server'): Promise<string[]> {
  const { objects, notes } = await planAll(cluster, manifest, { dryRun });
  return [...objects.flatMap(({ warnings }) => warnings), ...notes].filter((text) => text.includes(CANARY_ANNOTATION));
}

test.for(
  variants([
    ['StatefulSet', 'metadata'],
    ['DaemonSet', 'metadata'],
    ['GameDeployment', 'metadata'],
    ['GameStatefulSet', 'podMetadata'],
    ['Deployment', 'podMetadata'],
  ] as const),
)('the annotation of a %s in its %s is reported', async ([kind, place]) => {
  const [manifest, message] = [build(kind, place), IGNORED_ANNOTATION[kind]!];
  expect(await apply(manifest)).toContain(message);
  expect(await plan(manifest)).toEqual([expect.stringContaining(message)]);
  expect(await plan(manifest, 'client')).toEqual([expect.stringContaining(message)]);
});

if (IS_FULL) {
  test('an existing StatefulSet warns for a new image, but not for scaling', async () => {
    const manifest = { ...build('StatefulSet'), metadata: { name: 'old', ...ANNOTATED } };
    const run = (...args: string[]) => kubectlWithWarnings(cluster, [...args, '--dry-run=server']);
    await cluster.apply(manifest);
    expect(await run('set', 'image', 'statefulset/old', 'game=game:2')).toContain(IGNORED_ANNOTATION.StatefulSet);
    expect(await run('patch', 'statefulset/old', '-p', '{"spec":{"replicas":0}}')).not.toContain('Warning');
  });

  test('the policy passes the type check', async () => {
    const read = async () => (await cluster.get(`validatingadmissionpolicy/${CANARY_ANNOTATION_POLICY}`)).status;
    await expect.poll(read).toEqual({ observedGeneration: 1, typeChecking: {} });
  });

  test("a Deployment is reported unless the chart's values let Holdfast control it", async ({ onTestFinished }) => {
    const [name, deployment] = [`annotation-${cluster.namespace}`, build('Deployment')];
    const policies = 'validatingadmissionpolicy,validatingadmissionpolicybinding';
    onTestFinished(async () => void (await cluster.kubectl('delete', policies, name)));
    const deployments = { mode: 'opt-in' };
    for (const [values, isReported] of [
      [{}, true],
      [{ deployments }, false],
      [{ deployments, namespaces: ['other'] }, true],
      [{ deployments, namespaces: ['other', cluster.namespace] }, false],
    ] as const) {
      // A copy for this namespace alone, because other tests share the cluster.
      const objects = await renderChart(cluster, values);
      const policy = objects[`ValidatingAdmissionPolicy/${CANARY_ANNOTATION_POLICY}`];
      const binding = objects[`ValidatingAdmissionPolicyBinding/${CANARY_ANNOTATION_POLICY}`];
      const namespaceSelector = { matchLabels: { 'kubernetes.io/metadata.name': cluster.namespace } };
      const spec = { ...binding.spec, policyName: name, matchResources: { namespaceSelector } };
      await cluster.apply({ ...policy, metadata: { name } });
      await cluster.apply({ ...binding, metadata: { name }, spec });
      await expect.poll(async () => (await apply(deployment)).includes(NOT_CONTROLLED)).toBe(isReported);
      expect(await plan(deployment)).toEqual(isReported ? [expect.stringContaining(NOT_CONTROLLED)] : []);
    }
  });
}
