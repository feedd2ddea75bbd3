/**
 * An API server with the CRDs, and a namespace for one test file. Files share one API server by default, because
 * starting one and installing the CRDs often costs more than the tests do.
 */
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { inject } from 'vitest';
import { connectApi, createIfAbsent } from '../../devstack/api.ts';
import { type Credentials, readCredentials, renderKubeconfig } from '../../devstack/credentials.ts';
import { type ComponentName, withDependencies } from '../../devstack/servers.ts';
import { type Devstack, startDevstack } from '../../devstack/stack.ts';
import { installCrds } from './install-crds.ts';

/** Differs between test files, because each loads its own copy of this module. It is the kubeconfig's namespace. */
export const NAMESPACE = `test-${randomBytes(4).toString('hex')}`;

/**
 * Starts `components` for this file alone. List `kube-apiserver` if the tests stop it, or change CRDs, admission or
 * anything else that other files would notice. A component that needs the API server also brings its own.
 */
export async function startTestCluster(components: readonly ComponentName[] = []): Promise<Devstack> {
  const own = await startDevstack({ components });
  const isShared = !withDependencies(components).includes('kube-apiserver');
  const { dir, port } = isShared ? inject('sharedApiServer') : { dir: own.dir, port: own.ports.apiserver };
  const credentials = readCredentials(dir, port);
  const stack = isShared ? withApiServer(own, credentials, port) : own;
  try {
    if (!isShared) await installCrds(stack);
    await createIfAbsent(stack.api, '/api/v1/namespaces', { metadata: { name: NAMESPACE } });
  } catch (error) {
    await stack.stop();
    throw error;
  }
  writeFileSync(
    stack.kubeconfig,
    renderKubeconfig(credentials.server, credentials.caFile, credentials.token, NAMESPACE),
  );
  return stack;
}

function withApiServer(stack: Devstack, credentials: Credentials, port: number): Devstack {
  const api = connectApi(credentials);
  return {
    ...stack,
    api: api.call,
    env: { ...stack.env, KUBECONFIG: stack.kubeconfig },
    ports: { ...stack.ports, apiserver: port },
    async stop() {
      await api.close();
      await stack.stop();
    },
  };
}
