/** Installs Holdfast and runs a canary on each Kubernetes version. The release gate takes only the oldest. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { KUBERNETES_VERSIONS, NEWEST_KUBERNETES } from '../../../tools/devstack/binaries.ts';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import type { ControllerProcess } from '../../support/faults/process.ts';
import { describeWith, MICROMAMBA } from '../../support/prerequisites.ts';
import { variants } from '../../support/tier.ts';
import { testClaimPolicy } from '../admission/claim-policy.ts';
import { testHostPortPolicy } from '../admission/host-port-policy.ts';
import { getCollectionPath } from '../crds/custom-resource-server.ts';
import { INVALID_CASES } from '../crds/invalid.ts';
import { change } from '../crds/objects.ts';
import { VALID_CASES } from '../crds/valid.ts';
import { aManifest } from '../plan/fixture.ts';
import { applyWithWarnings } from '../templates/fixture.ts';
import { gameDeployment, Installation } from '../workers/installation.ts';
import { runCanary } from './canary.ts';

const LAX_CRD = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: 'gamedeployments.tkex.tencent.com' },
  spec: {
    group: 'tkex.tencent.com',
    scope: 'Namespaced',
    names: { kind: 'GameDeployment', plural: 'gamedeployments' },
    versions: [
      {
        name: 'v1alpha1',
        served: true,
        storage: true,
        schema: { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } },
      },
    ],
  },
};

for (const kubernetes of variants(KUBERNETES_VERSIONS)) {
  const minor = Number(kubernetes.split('.')[1]);

  describeWith(kubernetes === NEWEST_KUBERNETES ? [] : [MICROMAMBA], `Kubernetes ${kubernetes}`, () => {
    let installation: Installation;
    let controller: ControllerProcess;
    let cluster: Commands;

    beforeAll(async () => {
      installation = await Installation.open({ kubernetes });
      cluster = commandsFor(installation.stack.env);
      await cluster.apply(LAX_CRD);
      const invalid = gameDeployment('legacy', 'game:1', { maxUnavailable: 0, maxSurge: 0 });
      await eventually('the lax CRD accepts an invalid object', () => cluster.apply(invalid));
      await cluster.holdfast('install');
      controller = await installation.controller();
    });
    afterAll(async () => {
      await controller?.kill();
      await installation?.close();
    });

    test('a canary pauses, resumes and completes in place', async () => {
      const { body } = await installation.stack.api('GET', '/version');
      expect(body).toMatchObject({ gitVersion: expect.stringContaining(`v${kubernetes}.`) });
      await runCanary(cluster, 'arena', (workload) => cluster.holdfast('resume', workload));
    });

    test('the CRDs accept and reject the same manifests', async () => {
      for (const [cases, want] of [
        [VALID_CASES, 201],
        [INVALID_CASES, 422],
      ] as const) {
        for (const { name, object, set } of cases) {
          const manifest = change(object(), set);
          const { status } = await installation.stack.api(
            'POST',
            `${getCollectionPath(manifest, 'default')}?dryRun=All`,
            manifest,
          );
          expect.soft(status, name).toBe(want);
        }
      }
    });

    if (minor < 33) {
      test('a rejected status write gives a Warning event that names the field, and pods are still managed', async () => {
        const events = () => cluster.get('events', '--field-selector=reason=StatusWriteRejected');
        expect(await eventually('the event', async () => (await events()).items[0])).toMatchObject({
          type: 'Warning',
          involvedObject: { kind: 'GameDeployment', name: 'legacy' },
          message: expect.stringContaining('spec.updateStrategy.maxUnavailable'),
        });
        await eventually(
          'three pods',
          async () => (await cluster.get('pods', '--selector=app=legacy')).items.length === 3,
        );
        await cluster.apply(gameDeployment('legacy', 'game:1', { maxUnavailable: 1, maxSurge: 0 }));
        await cluster.waitFor('gamedeployment/legacy', 'Ready');
      });
    } else {
      test('an object that an earlier CRD accepted gets its status', async () => {
        await cluster.waitFor('gamedeployment/legacy', 'Ready');
        expect((await cluster.get('gamedeployment/legacy')).status.readyReplicas).toBe(3);
      });
    }

    describe('the claim policy', () => testClaimPolicy(() => installation.stack, 'default'));
    describe('the host port policy', () => testHostPortPolicy(() => installation.stack, 'default'));

    test('an apply warns of a misspelled field of the template', async () => {
      const manifest = aManifest('typo', { container: { env: [{ name: 'A' }, { name: 'B', valeu: '1' }] } });
      await expect
        .poll(() => applyWithWarnings(installation, manifest, '--dry-run=server'))
        .toMatch(/: spec\.template\.spec\.containers\[0\]\.env\[1\]\.valeu\n/);
    });
  });
}
