/** The agents' admission policy, with real ServiceAccount tokens. The full tier adds the oldest Kubernetes that has it. */
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse } from 'yaml';
import {
  DEFINITION_ANNOTATION,
  NODE_REPORT_ANNOTATION,
  POWER_REQUEST_ANNOTATION,
  POWER_STATUS_ANNOTATION,
} from '../../../core/compute-node/names.ts';
import { AGENT_ACCOUNT, RESTIC_ACCOUNT } from '../../../core/restic/names.ts';
import { RESTIC_REPORT_ANNOTATION } from '../../../core/restic/protocol.ts';
import { connectApi } from '../../../tools/devstack/api.ts';
import { defaultKubernetesVersion, NEWEST_KUBERNETES } from '../../../tools/devstack/binaries.ts';
import type { Credentials } from '../../../tools/devstack/credentials.ts';
import { type Devstack, startDevstack } from '../../../tools/devstack/stack.ts';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { describeWith, MICROMAMBA } from '../../support/prerequisites.ts';
import { variants } from '../../support/tier.ts';
import { IMAGE_FLAGS } from './settings.ts';

const PODS = '/api/v1/namespaces/default/pods';
const STRATEGIC_MERGE = 'application/strategic-merge-patch+json';
const NOT_OWN_POD = 'may change only the pod that its token is bound to';

const annotate = (key: string, value: string | null = 'new') => ({ metadata: { annotations: { [key]: value } } });
const STATUS = annotate(POWER_STATUS_ANNOTATION);

const FORBIDDEN: [name: string, patch: object][] = [
  ['change the power request', annotate(POWER_REQUEST_ANNOTATION)],
  ['remove the power request', annotate(POWER_REQUEST_ANNOTATION, null)],
  ['add a definition', annotate(DEFINITION_ANNOTATION)],
  ['remove all annotations', { metadata: { annotations: null } }],
  ['change a label along with its status', { metadata: { ...STATUS.metadata, labels: { app: 'other' } } }],
  ['remove all labels', { metadata: { labels: null } }],
  ['add a finalizer', { metadata: { finalizers: ['example.com/hold'] } }],
  ['add an owner', { metadata: { ownerReferences: [{ apiVersion: 'v1', kind: 'Pod', name: 'a', uid: 'a' }] } }],
  ['set generateName', { metadata: { generateName: 'other-' } }],
  ['change an image', { spec: { containers: [{ name: 'vm', image: 'other' }] } }],
  ['set a deadline', { spec: { activeDeadlineSeconds: 1 } }],
];

const pod = (metadata: object) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata,
  spec: {
    serviceAccountName: AGENT_ACCOUNT,
    containers: [{ name: 'vm', image: 'qemu', resources: { limits: { memory: '1Gi' } } }],
  },
});

for (const kubernetes of variants([defaultKubernetesVersion(), '1.30'] as const)) {
  describeWith(kubernetes === NEWEST_KUBERNETES ? [] : [MICROMAMBA], `on Kubernetes ${kubernetes}, an agent`, () => {
    let stack: Devstack;
    let cluster: Commands;
    let ownToken: string;
    const createToken = async (...args: string[]) => (await cluster.kubectl('create', 'token', ...args)).trim();
    const tokenOf = (name: string) =>
      createToken(AGENT_ACCOUNT, '--bound-object-kind=Pod', `--bound-object-name=${name}`);

    beforeAll(async () => {
      stack = await startDevstack({ components: ['kube-apiserver'], kubernetes });
      cluster = commandsFor(stack.env);
      await cluster.holdfast('install', '--vm-member', ...IMAGE_FLAGS);
      await cluster.kubectl('create', 'serviceaccount', AGENT_ACCOUNT);
      await cluster.kubectl(
        'create',
        'rolebinding',
        AGENT_ACCOUNT,
        `--clusterrole=${AGENT_ACCOUNT}`,
        `--serviceaccount=default:${AGENT_ACCOUNT}`,
      );
      await cluster.apply(
        pod({ name: 'own', labels: { app: 'db' }, annotations: { [POWER_REQUEST_ANNOTATION]: 'old' } }),
      );
      await stack.api('POST', PODS, pod({ name: 'plain' }));
      ownToken = await tokenOf('own');
      await eventually('the policy is enforced', async () =>
        (await patch(ownToken, 'plain', STATUS)).includes(NOT_OWN_POD),
      );
    });
    afterAll(() => stack?.stop());

    /** Sends a dry-run patch, and returns `allowed` or the error. kubectl would first read the pod, which agents cannot. */
    async function patch(token: string, name: string, body: object): Promise<string> {
      const [{ cluster: target }] = parse(readFileSync(stack.kubeconfig, 'utf8')).clusters;
      const api = connectApi({ server: target.server, caFile: target['certificate-authority'], token } as Credentials);
      const response = await api.call('PATCH', `${PODS}/${name}?dryRun=All`, body, STRATEGIC_MERGE).finally(api.close);
      return response.status === 200 ? 'allowed' : (response.body as { message: string }).message;
    }

    test.each([POWER_STATUS_ANNOTATION, NODE_REPORT_ANNOTATION])('can add and change %s on its pod', async (key) => {
      expect(await patch(ownToken, 'own', annotate(key))).toBe('allowed');
      await cluster.kubectl('annotate', 'pod/own', `${key}=old`);
      expect(await patch(ownToken, 'own', annotate(key))).toBe('allowed');
    });

    test('can annotate its pod if that has no labels or annotations', async () => {
      expect(await patch(await tokenOf('plain'), 'plain', STATUS)).toBe('allowed');
    });

    test.each(FORBIDDEN)('cannot %s', async (_name, body) => {
      expect(await patch(ownToken, 'own', body)).toContain('may change only the annotations');
    });

    test('cannot patch another pod, even with an empty patch, whose response would show that pod', async () => {
      for (const body of [STATUS, {}]) expect(await patch(ownToken, 'plain', body)).toContain(NOT_OWN_POD);
    });

    test('cannot use a token that is bound to no pod', async () => {
      expect(await patch(await createToken(AGENT_ACCOUNT), 'own', STATUS)).toContain(NOT_OWN_POD);
    });

    test('cannot patch the status subresource', async () => {
      expect(await patch(ownToken, 'own/status', STATUS)).toContain('cannot patch resource "pods/status"');
    });

    test('has the same limits with the ServiceAccount of a workload identity', async () => {
      await cluster.kubectl('create', 'serviceaccount', RESTIC_ACCOUNT);
      const binding = [`--clusterrole=${RESTIC_ACCOUNT}`, `--serviceaccount=default:${RESTIC_ACCOUNT}`];
      await cluster.kubectl('create', 'rolebinding', RESTIC_ACCOUNT, ...binding);
      const restic = pod({ name: 'restic' });
      await cluster.apply({ ...restic, spec: { ...restic.spec, serviceAccountName: RESTIC_ACCOUNT } });
      const token = await createToken(RESTIC_ACCOUNT, '--bound-object-kind=Pod', '--bound-object-name=restic');
      const report = annotate(RESTIC_REPORT_ANNOTATION);
      await expect.poll(() => patch(token, 'restic', report)).toBe('allowed');
      expect(await patch(token, 'own', report)).toContain(NOT_OWN_POD);
      expect(await patch(token, 'restic', annotate(DEFINITION_ANNOTATION))).toContain(
        'may change only the annotations',
      );
    });

    test('is limited by a policy that leaves other ServiceAccounts alone', async () => {
      const token = await createToken('holdfast-member', '--namespace=holdfast-vm-system');
      expect(await patch(token, 'own', annotate(POWER_REQUEST_ANNOTATION))).toBe('allowed');
    });
  });
}
