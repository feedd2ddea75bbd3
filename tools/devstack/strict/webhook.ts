/** Serves the injector as a mutating webhook, on the API server's loopback and with its certificate. */
import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import type { KubernetesObject, Pod } from '../../../crds/kubernetes.ts';
import { type ApiCall, createIfAbsent } from '../api.ts';
import type { NamespaceSockets } from '../real-nodes/sockets.ts';
import { waitFor } from '../wait.ts';
import { admitPod } from './injector.ts';
import { readRules } from './rules.ts';

/** Fixed, because the stored configuration names it. It is below the range of `findPorts`, whose servers share this network. */
const PORT = 11017;

/** OpenShift's permission to choose any user ID. */
const PRIVILEGED = { group: 'security.openshift.io', resource: 'securitycontextconstraints', name: 'privileged' };

interface Review {
  request: { uid: string; namespace: string; object: Pod };
}

/** Returns once the API server calls the webhook. It ends with the cluster's network. */
export async function startWebhook(api: ApiCall, sockets: NamespaceSockets, certDir: string): Promise<void> {
  const [cert, key] = ['crt', 'key'].map((suffix) => readFileSync(join(certDir, `apiserver.${suffix}`), 'utf8'));
  let isCalled = false;
  const server = createServer({ cert, key }, (request, response) => {
    isCalled = true;
    json(request)
      .then(async (review) => ({ ...(review as Review), response: await respond(api, review as Review) }))
      .then((review) => response.end(JSON.stringify({ ...review, request: undefined })))
      .catch(() => response.destroy());
    response.setHeader('content-type', 'application/json');
  });
  // A pod's creation is not retried on a connection that the server has just closed.
  server.keepAliveTimeout = 0;
  (await sockets.listen(PORT)).on('connection', (socket) => server.emit('connection', socket));
  await createIfAbsent(api, '/apis/rbac.authorization.k8s.io/v1/clusterroles', {
    metadata: { name: 'system:openshift:scc:privileged' },
    rules: [{ apiGroups: [PRIVILEGED.group], resources: [PRIVILEGED.resource], verbs: ['use'] }],
  });
  await createIfAbsent(api, '/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations', {
    metadata: { name: 'devstack-strict' },
    webhooks: [
      {
        name: 'strict.devstack.holdfast.dev',
        clientConfig: { url: `https://localhost:${PORT}/`, caBundle: btoa(cert ?? '') },
        rules: [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] }],
        admissionReviewVersions: ['v1'],
        sideEffects: 'None',
        timeoutSeconds: 30,
      },
    ],
  });
  const probe = { metadata: { name: 'probe' }, spec: { containers: [{ name: 'probe', image: 'probe' }] } };
  const tryPod = () => api('POST', '/api/v1/namespaces/default/pods?dryRun=All', probe).then(() => isCalled);
  await waitFor(tryPod, { what: 'a call of the injector' });
}

async function respond(api: ApiCall, { request: { uid, namespace, object } }: Review): Promise<object> {
  const { body } = await api('GET', `/api/v1/namespaces/${namespace}`);
  const rules = readRules((body as KubernetesObject).metadata);
  if (rules.userIds && (await mayUseAnyId(api, namespace, object))) rules.userIds = false;
  try {
    const { metadata, spec } = admitPod(object, rules, Math.random);
    const patch = [
      { op: 'replace', path: '/metadata', value: metadata },
      { op: 'replace', path: '/spec', value: spec },
    ];
    return { uid, allowed: true, patchType: 'JSONPatch', patch: Buffer.from(JSON.stringify(patch)).toString('base64') };
  } catch (error) {
    return { uid, allowed: false, status: { code: 403, message: (error as Error).message } };
  }
}

async function mayUseAnyId(api: ApiCall, namespace: string, { spec }: Pod): Promise<boolean> {
  const user = `system:serviceaccount:${namespace}:${String(spec.serviceAccountName)}`;
  const review = { spec: { user, resourceAttributes: { ...PRIVILEGED, namespace, verb: 'use' } } };
  const { body } = await api('POST', '/apis/authorization.k8s.io/v1/subjectaccessreviews', review);
  return (body as { status: { allowed: boolean } }).status.allowed;
}
