/**
 * An admission webhook that blocks requests until released. A blocked request keeps its API Priority and Fairness seat.
 * The webhook reuses the API server's certificate, which is valid for the same address.
 */
import { readFileSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import { join } from 'node:path';
import type { KubernetesObject } from '../../../crds/kubernetes.ts';

export interface BlockingWebhook {
  /** The ValidatingWebhookConfiguration to create. */
  configuration: KubernetesObject;
  /** The number of requests currently blocked. */
  readonly held: number;
  /** Admits all blocked requests. */
  release(): void;
  close(): Promise<void>;
}

/** Blocks the creation of ConfigMaps in `namespace`. */
export async function startBlockingWebhook(certDir: string, namespace: string): Promise<BlockingWebhook> {
  const certificate = readFileSync(join(certDir, 'apiserver.crt'));
  let waiting: (() => void)[] = [];
  const key = readFileSync(join(certDir, 'apiserver.key'));
  const server = createServer({ cert: certificate, key }, async (request, response) => {
    const uid = await reviewUid(request);
    waiting.push(() => allow(response, uid));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('the webhook has no port');
  const release = () => {
    for (const pass of waiting) pass();
    waiting = [];
  };
  return {
    configuration: buildConfiguration(`https://127.0.0.1:${address.port}/`, certificate.toString('base64'), namespace),
    get held() {
      return waiting.length;
    },
    release,
    close: () => {
      release();
      server.closeAllConnections();
      return new Promise((resolve) => server.close(() => resolve()));
    },
  };
}

async function reviewUid(request: IncomingMessage): Promise<string> {
  let body = '';
  for await (const chunk of request) body += chunk;
  return JSON.parse(body).request.uid;
}

function allow(response: ServerResponse, uid: string): void {
  const review = { apiVersion: 'admission.k8s.io/v1', kind: 'AdmissionReview', response: { uid, allowed: true } };
  response.setHeader('content-type', 'application/json');
  response.end(JSON.stringify(review));
}

function buildConfiguration(url: string, caBundle: string, namespace: string): KubernetesObject {
  const configuration = {
    apiVersion: 'admissionregistration.k8s.io/v1',
    kind: 'ValidatingWebhookConfiguration',
    metadata: { name: 'hold' },
    webhooks: [
      {
        name: 'hold.holdfast.dev',
        clientConfig: { url, caBundle },
        rules: [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['configmaps'] }],
        namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': namespace } },
        admissionReviewVersions: ['v1'],
        sideEffects: 'None',
        timeoutSeconds: 30,
      },
    ],
  };
  return configuration;
}
