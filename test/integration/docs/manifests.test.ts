/**
 * Sends each complete manifest of the guides, and the sample manifest of each kind's reference, to an API server as a
 * dry run. The full tier has a server of its own, and adds Holdfast's admission policies and the Gateway API.
 */
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { stringify } from 'yaml';
import { newPod } from '../../../core/pods/new-pod.ts';
import { CANARY_ANNOTATION, GAME_DEPLOYMENT, GAME_STATEFUL_SET } from '../../../crds/api.ts';
import { KIND_DEFINITIONS } from '../../../crds/definition.ts';
import type { GameWorkload } from '../../../crds/game-workload.ts';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';
import { childEnvironment } from '../../../tools/devstack/child-environment.ts';
import { installGatewayApi } from '../../../tools/devstack/gateway/crds.ts';
import { run } from '../../../tools/devstack/run.ts';
import type { Devstack } from '../../../tools/devstack/stack.ts';
import { commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { NAMESPACE, startTestCluster } from '../../support/test-cluster.ts';
import { IS_FULL } from '../../support/tier.ts';
import { findManifests, findUndefined, readGuides, readSampleManifest } from './guide-manifests.ts';

const GUIDES = readGuides();

/** The manifests that are never sent, by `apiVersion` and `kind`, with the reason. */
const NOT_SENT: Readonly<Record<string, string>> = {
  'agones.dev/v1 Fleet': 'the tests do not install Agones',
  'autoscaling.agones.dev/v1 FleetAutoscaler': 'the tests do not install Agones',
  'argoproj.io/v1alpha1 Application': "the tests have only Argo CD's programs, and not its CRDs",
  'monitoring.coreos.com/v1 PodMonitor': 'the tests do not install the Prometheus Operator',
  'k8s.cni.cncf.io/v1 NetworkAttachmentDefinition': 'the tests have only a substitute for Multus, and not its CRD',
};

const typeOf = ({ apiVersion, kind }: KubernetesObject): string => `${apiVersion} ${kind}`;

const isSent = (object: KubernetesObject): boolean =>
  !(typeOf(object) in NOT_SENT) && (IS_FULL || !object.apiVersion?.startsWith('gateway.networking.k8s.io/'));

/** The CRDs accept any pod template, so a misspelled field in one shows only in the pods. */
function withPodTemplate(object: KubernetesObject): KubernetesObject[] {
  if (object.kind !== GAME_DEPLOYMENT.kind && object.kind !== GAME_STATEFUL_SET.kind) return [object];
  const workload = object as GameWorkload;
  const { name } = workload.metadata;
  const { spec } = newPod(workload, { name: `${name}-1`, number: 1, template: workload.spec.template }, `${name}-0`);
  const template = { ...workload.spec.template, spec };
  const podTemplate = { apiVersion: 'v1', kind: 'PodTemplate', metadata: { name }, template };
  return [object, podTemplate];
}

let stack: Devstack;

const kubectlEnvironment = () => childEnvironment({ ...stack.env, KUBECACHEDIR: join(stack.dir, 'kubectl-cache') });

/** Returns the created objects' names. The namespaces that the guides name do not exist here. */
async function dryRun(objects: KubernetesObject[]): Promise<string[]> {
  const items = objects.map(({ metadata, ...object }) => {
    // A ComputeCluster has no namespace, so another file on the shared server may have taken its name.
    const name = object.kind === 'ComputeCluster' ? `${metadata.name}-${NAMESPACE}` : metadata.name;
    return { ...object, metadata: { ...metadata, name, namespace: undefined } };
  });
  const flags = ['--dry-run=server', '--validate=strict', '--warnings-as-errors', '--output=name', '--filename=-'];
  // kubectl would validate a List by itself, and download all schemas for that.
  const input = items.map((item) => stringify(item)).join('---\n');
  const names = await run(stack.binaries.kubectl, ['create', ...flags], { env: kubectlEnvironment(), input });
  return names.trim().split('\n');
}

const TEMPLATE = { metadata: { labels: { app: 'web' } }, spec: { containers: [{ name: 'web', image: 'web:1' }] } };

const workloadOf = (type: object, annotations: object, spec: object): KubernetesObject =>
  ({
    ...type,
    metadata: { name: 'web', annotations },
    spec: { selector: { matchLabels: { app: 'web' } }, template: TEMPLATE, ...spec },
  }) as KubernetesObject;

const DEPLOYMENT = { apiVersion: 'apps/v1', kind: 'Deployment' };

beforeAll(async () => {
  stack = await startTestCluster(IS_FULL ? ['kube-apiserver'] : []);
  if (!IS_FULL) return;
  const { holdfast } = commandsFor(stack.env);
  await Promise.all([installGatewayApi(stack), holdfast('install', '--no-temporal', '--deployments=opt-in')]);
  // The policy that refuses this Deployment is installed last.
  const recreated = workloadOf(DEPLOYMENT, { [CANARY_ANNOTATION]: '{}' }, { strategy: { type: 'Recreate' } });
  await eventually('the dry run fails', () => dryRun([recreated]).then(String, String), {
    until: (result) => result.includes('cannot be Recreate'),
  });
});
afterAll(() => stack?.stop());

describe.each(GUIDES)('$path', ({ manifests }) => {
  const objects = manifests.flat().filter(isSent).flatMap(withPodTemplate);

  if (objects.length > 0)
    test('the API server accepts its manifests without a warning', async () => {
      expect(await dryRun(objects)).toHaveLength(objects.length);
    });

  test('it defines the objects that its first manifest refers to', () => {
    expect(findUndefined(manifests)).toEqual([]);
  });
});

test("the API server accepts the manifest that begins each kind's reference", async () => {
  const samples = KIND_DEFINITIONS.map(({ kind }) => readSampleManifest(kind));
  expect(samples.map(({ kind }) => kind)).toEqual(KIND_DEFINITIONS.map(({ kind }) => kind));
  // An admission policy demands that a Command names its real sender.
  const whoami = ['auth', 'whoami', '--output=jsonpath={.status.userInfo.username}'];
  const user = await run(stack.binaries.kubectl, whoami, { env: kubectlEnvironment() });
  const objects = samples
    .map((sample) =>
      'spec' in sample && sample.kind === 'Command' ? { ...sample, spec: { ...sample.spec!, user } } : sample,
    )
    .flatMap(withPodTemplate);
  expect(await dryRun(objects)).toHaveLength(objects.length);
});

test('the guides have each kind that is listed as not sent', () => {
  const types = GUIDES.flatMap(({ manifests }) => manifests.flat().map(typeOf));
  expect(types).toEqual(expect.arrayContaining(Object.keys(NOT_SENT)));
});

test('the dry run refuses a misspelled field, also in a pod template', async () => {
  const type = { apiVersion: 'tkex.tencent.com/v1alpha1', kind: GAME_DEPLOYMENT.kind };
  const template = { ...TEMPLATE, spec: { ...TEMPLATE.spec, nodeSelectors: {} } };
  await expect(dryRun(withPodTemplate(workloadOf(type, {}, { replica: 1, template })))).rejects.toThrow(
    /unknown field "spec.replica".*unknown field "template.spec.nodeSelectors"/s,
  );
});

test('a missing hook template, Service and route are found', () => {
  const page = `
   \`\`\`yaml
   apiVersion: apps/v1
   kind: Deployment
   metadata:
     name: shop
     annotations:
       holdfast.dev/canary: |
         traffic: { stableService: shop, canaryService: shop-canary }
         steps: [{ hook: { templateName: errors } }]
   ---
   apiVersion: v1
   kind: Service
   metadata: { name: shop }
   \`\`\``;
  expect(findUndefined(findManifests(page))).toEqual([
    'Service/shop-canary',
    'route to shop-canary',
    'HookTemplate/errors',
  ]);
});
