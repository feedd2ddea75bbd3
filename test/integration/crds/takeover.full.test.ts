/**
 * Validation ratcheting for invalid objects that were stored under the more permissive CRD of a BCS operator. They stay
 * readable, and their status and other fields stay writable. The API server only warns about an unchanged invalid
 * field.
 */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { stringify } from 'yaml';
import { toCustomResourceDefinition } from '../../../crds/definition.ts';
import { gameDeploymentDefinition } from '../../../crds/game-deployment.ts';
import { eventually } from '../../support/eventually.ts';
import { GENERATED_CRD_DIR } from '../../support/install-crds.ts';
import { type CustomResourceServer, startCustomResourceServer } from './custom-resource-server.ts';
import { change, makeGameDeployment } from './objects.ts';

let server: CustomResourceServer;
beforeAll(async () => {
  server = await startCustomResourceServer(['kube-apiserver']);
});
afterAll(() => server?.stop());

const old = change(makeGameDeployment(), {
  'spec.updateStrategy': { partition: '50', maxUnavailable: 0, maxSurge: 0, canary: { steps: [{}] } },
});

/** The GameDeployment CRD with a schema that accepts anything. */
function laxDefinition(): string {
  const crd = toCustomResourceDefinition(gameDeploymentDefinition);
  for (const version of crd.spec.versions) {
    version.schema.openAPIV3Schema = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true };
  }
  return stringify(crd);
}

test('a stored invalid object stays writable, and only changed fields are validated', async () => {
  await server.kubectl(['apply', '-f', '-'], laxDefinition());
  await eventually('the lax CRD is in effect', async () => {
    const { code } = await server.kubectl(['apply', '-f', '-'], JSON.stringify(old));
    return code === 0;
  });
  await server.kubectl(['apply', '-f', GENERATED_CRD_DIR]);
  await eventually('the generated CRD is in effect again', async () => {
    const { status } = await server.tryCreate(change(structuredClone(old), { 'metadata.name': 'another' }));
    return status === 422;
  });

  const written = await server.writeStatus({ ...old, status: { replicas: 3 } });
  expect(written).toMatchObject({ status: 200, body: { status: { replicas: 3 } } });
  const scaled = await server.kubectl(['scale', 'gamedeployment/lobby', '--replicas=4']);
  expect(scaled.code).toBe(0);
  expect(scaled.stderr).toContain('Warning: spec.updateStrategy.partition');
  const patch = (spec: object) =>
    server.kubectl(['patch', 'gamedeployment', 'lobby', '--type=merge', '-p', JSON.stringify({ spec })]);
  expect(await patch({ minReadySeconds: 3 })).toMatchObject({ code: 0 });
  expect((await patch({ updateStrategy: { partition: '60' } })).stderr).toContain('spec.updateStrategy.partition');
});
