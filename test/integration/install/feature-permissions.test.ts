/** The permissions that the controller has only with the hook provider `job`, or with the Agones SDK. */
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Devstack, startDevstack } from '../../../tools/devstack/stack.ts';
import { releaseOf } from '../../replay/releases.ts';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { makeSdkFleet } from '../../support/fixtures/sdk-mistakes.ts';
import { startTestCluster } from '../../support/test-cluster.ts';
import { IS_FULL } from '../../support/tier.ts';
import { checkOut } from '../upgrade/release.ts';
import { IMAGE, renderChart } from './render-chart.ts';

const SYSTEM = '--namespace=holdfast-system';
const JOBS = ['create jobs'];
const SDK = ['create serviceaccounts', 'create rolebindings'];
const WITH_SDK = { agonesSdk: { enabled: true } };
const NO_SDK = { agonesSdk: { enabled: false } };

let stack: Devstack;
let cluster: Commands;
beforeAll(async () => {
  // Only the full tier installs the chart, which needs an empty cluster.
  stack = await (IS_FULL ? startDevstack({ components: ['kube-apiserver'] }) : startTestCluster());
  cluster = commandsFor(stack.env);
});
afterAll(() => stack?.stop());

function listGranted({ rules }: { rules: { verbs: string[]; resources: string[] }[] }) {
  const all = rules.flatMap(({ verbs, resources }) => verbs.flatMap((verb) => resources.map((it) => `${verb} ${it}`)));
  return [...JOBS, ...SDK].filter((permission) => all.includes(permission));
}

test.each([
  [{}, SDK],
  [NO_SDK, []],
  [{ ...NO_SDK, hooks: { providers: ['job'] } }, JOBS],
  [{ ...NO_SDK, hooks: null }, []],
  [{ ...NO_SDK, extraArgs: ['--hook-providers', 'web,job'] }, JOBS],
])('without lookup, %j grants %j', async (values, granted) => {
  const objects = await renderChart(cluster, { crds: { install: false }, ...values });
  expect(listGranted(objects['ClusterRole/holdfast'])).toEqual(granted);
  expect(JSON.stringify(objects['Deployment/holdfast']).includes('--agones-sdk-image')).toBe(granted === SDK);
  // Running sidecars depend on these.
  expect(objects).toHaveProperty(['ClusterRole/holdfast-agones-sdk']);
  expect(objects).toHaveProperty(['ValidatingAdmissionPolicyBinding/holdfast-agones-sdk']);
});

if (IS_FULL)
  describe('with lookup', () => {
    const helm = (verb: string, values: object = {}, ...flags: string[]) =>
      cluster.helm([verb, 'holdfast', 'deploy/chart', SYSTEM, ...flags], { image: IMAGE, ...values });
    const uninstall = () => cluster.helm(['uninstall', '--no-hooks', 'holdfast', SYSTEM]);
    const granted = async () => listGranted(await cluster.get('clusterrole/holdfast'));
    const diagnose = async () => {
      const { findings } = JSON.parse((await cluster.tryHoldfast('doctor', '-o', 'json')).stdout);
      return findings.find(({ check }: { check: string }) => check === 'permissions').message;
    };

    test('a new installation has neither, also after an upgrade, and the doctor misses neither', async () => {
      await helm('install', {}, '--create-namespace');
      expect(await granted()).toEqual([]);
      await helm('upgrade');
      expect(await granted()).toEqual([]);
      await expect.poll(diagnose).toContain('has the permissions that it needs');
    });

    test('the doctor misses the permissions of a feature that the controller runs', async () => {
      const add = [{ op: 'add', path: '/spec/template/spec/containers/0/args/-', value: '--hook-providers=job' }];
      await cluster.kubectl('patch', 'deployment/holdfast', SYSTEM, '--type=json', `--patch=${JSON.stringify(add)}`);
      expect(await diagnose()).toContain('may not get jobs');
      await uninstall();
    });

    test('an upgrade takes the Agones SDK from a fleet only if the value says so', async () => {
      const chart = join(await checkOut(releaseOf('0.8.0')), 'deploy/chart');
      await cluster.helm(['install', 'holdfast', chart, SYSTEM], { image: IMAGE, ...WITH_SDK });
      // From here on, that chart only remembers the value.
      await cluster.helm(['upgrade', 'holdfast', chart, SYSTEM], { image: IMAGE });
      await cluster.apply(makeSdkFleet({ 'metadata.namespace': 'default' }));
      await expect(helm('upgrade', {}, '--reset-then-reuse-values')).rejects.toThrow('set agonesSdk.enabled=true');
      expect(await granted()).toEqual(SDK);
      await helm('upgrade', WITH_SDK);
      expect(await granted()).toEqual(SDK);
      await helm('upgrade', NO_SDK);
      expect(await granted()).toEqual([]);
    });
  });
