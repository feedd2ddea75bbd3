import { describe, expect, it } from 'vitest';
import type { PodTemplateSpec } from '../../crds/kubernetes.ts';
import { equalTemplates } from './normalize-template.ts';
import { pullPolicyOf } from './pod-defaults.ts';

type Loose = Record<string, unknown>;

/** A template with one container; `container`, `pod` and `metadata` are merged in. */
const template = (container: Loose = {}, pod: Loose = {}, metadata: Loose = {}): PodTemplateSpec =>
  ({
    metadata: { labels: { app: 'lobby' }, ...metadata },
    spec: { containers: [{ name: 'game', image: 'game:1', ...container }], ...pod },
  }) as PodTemplateSpec;

const volume = (source: Loose) => template({}, { volumes: [{ name: 'v', ...source }] });

type Pair = [string, PodTemplateSpec, PodTemplateSpec];

const EQUAL: Pair[] = [
  ['ignores nulls', template({ command: null }, {}, { creationTimestamp: null }), template()],
  ['ignores a $patch directive', { ...template(), $patch: 'replace' } as PodTemplateSpec, template()],
  ['ignores empty resources', template({ resources: {} }), template()],
  ['ignores empty limits and requests', template({ resources: { limits: {}, requests: {} } }), template()],
  ['ignores an empty list', template({ args: [], env: [] }, { tolerations: [] }), template()],
  ['ignores an empty string', template({ env: [{ name: 'A', value: '' }] }), template({ env: [{ name: 'A' }] })],
  ['ignores false in a non-pointer boolean field', template({ tty: false }, { hostNetwork: false }), template()],
  [
    'compares quantities by value',
    template({ resources: { limits: { cpu: 1, memory: '1Gi' } } }),
    template({ resources: { limits: { cpu: '1000m', memory: '1024Mi' } } }),
  ],
  [
    'defaults requests to limits',
    template({ resources: { limits: { cpu: '1' } } }),
    template({ resources: { limits: { cpu: '1' }, requests: { cpu: '1000m' } } }),
  ],
  [
    'applies pod defaults',
    template(
      {},
      {
        restartPolicy: 'Always',
        dnsPolicy: 'ClusterFirst',
        terminationGracePeriodSeconds: 30,
        securityContext: {},
        schedulerName: 'default-scheduler',
      },
    ),
    template(),
  ],
  [
    'applies container defaults',
    template({
      terminationMessagePath: '/dev/termination-log',
      terminationMessagePolicy: 'File',
      imagePullPolicy: 'IfNotPresent',
    }),
    template(),
  ],
  [
    'defaults the port protocol',
    template({ ports: [{ containerPort: 80, protocol: 'TCP' }] }),
    template({ ports: [{ containerPort: 80 }] }),
  ],
  [
    'applies probe defaults',
    template({
      readinessProbe: {
        httpGet: { port: 80, path: '/', scheme: 'HTTP' },
        timeoutSeconds: 1,
        periodSeconds: 10,
        successThreshold: 1,
        failureThreshold: 3,
        initialDelaySeconds: 0,
      },
    }),
    template({ readinessProbe: { httpGet: { port: 80 } } }),
  ],
  [
    'defaults the apiVersion of a fieldRef',
    template({ env: [{ name: 'IP', valueFrom: { fieldRef: { apiVersion: 'v1', fieldPath: 'status.podIP' } } }] }),
    template({ env: [{ name: 'IP', valueFrom: { fieldRef: { fieldPath: 'status.podIP' } } }] }),
  ],
  ['defaults a volume without a source to emptyDir', volume({}), volume({ emptyDir: {} })],
  [
    'defaults the mode of a secret volume',
    volume({ secret: { secretName: 's' } }),
    volume({ secret: { secretName: 's', defaultMode: 420 } }),
  ],
  ['defaults the hostPath type', volume({ hostPath: { path: '/x' } }), volume({ hostPath: { path: '/x', type: '' } })],
  [
    'defaults the expiration of a projected token',
    volume({ projected: { sources: [{ serviceAccountToken: { path: 't' } }] } }),
    volume({
      projected: { defaultMode: 420, sources: [{ serviceAccountToken: { path: 't', expirationSeconds: 3600 } }] },
    }),
  ],
  [
    'treats serviceAccount as an alias of serviceAccountName',
    template({}, { serviceAccount: 'sa', serviceAccountName: 'sa' }),
    template({}, { serviceAccountName: 'sa' }),
  ],
  [
    'defaults hostPort to containerPort with hostNetwork',
    template({ ports: [{ containerPort: 80 }] }, { hostNetwork: true }),
    template({ ports: [{ containerPort: 80, hostPort: 80 }] }, { hostNetwork: true }),
  ],
  ['ignores empty metadata', { spec: template().spec }, { metadata: {}, spec: template().spec }],
  [
    'applies container defaults to init containers',
    template({}, { initContainers: [{ name: 'i', image: 'i', imagePullPolicy: 'Always', resources: {} }] }),
    template({}, { initContainers: [{ name: 'i', image: 'i' }] }),
  ],
];

const DIFFERENT: Pair[] = [
  ['a different image', template({ image: 'game:2' }), template()],
  ['a different label', template({}, {}, { labels: { app: 'other' } }), template()],
  ['an empty annotation value', template({}, {}, { annotations: { a: '' } }), template()],
  ['an empty container securityContext', template({ securityContext: {} }), template()],
  ['an emptyDir size limit', volume({ emptyDir: {} }), volume({ emptyDir: { sizeLimit: '1Gi' } })],
  ['false in a pointer field', template({}, { automountServiceAccountToken: false }), template()],
  ['zero in a pointer field', template({ securityContext: { runAsUser: 0 } }), template({ securityContext: {} })],
  ['a grace period of zero', template({}, { terminationGracePeriodSeconds: 0 }), template()],
  [
    'a different container order',
    template({}, { containers: [{ name: 'a' }, { name: 'b' }] }),
    template({}, { containers: [{ name: 'b' }, { name: 'a' }] }),
  ],
  ['an unknown field', template({ futureField: true }), template()],
  ['an empty storageClassName', claim({ storageClassName: '' }), claim({})],
];

describe('equalTemplates', () => {
  it.each(EQUAL)('%s', (_name, left, right) => {
    expect(equalTemplates(left, right)).toBe(true);
    expect(equalTemplates(right, left)).toBe(true);
  });

  it.each(DIFFERENT)('detects %s', (_name, left, right) => {
    expect(equalTemplates(left, right)).toBe(false);
  });
});

function claim(spec: Loose): PodTemplateSpec {
  return volume({ ephemeral: { volumeClaimTemplate: { spec: { accessModes: ['ReadWriteOnce'], ...spec } } } });
}

describe('pullPolicyOf', () => {
  it.each([
    ['game', 'Always'],
    ['game:latest', 'Always'],
    ['game:1', 'IfNotPresent'],
    ['host:5000/game', 'Always'],
    ['host:5000/game:1', 'IfNotPresent'],
    ['game@sha256:00', 'IfNotPresent'],
    ['game:latest@sha256:00', 'Always'],
  ])('%s defaults to %s', (image, policy) => {
    expect(pullPolicyOf(image)).toBe(policy);
  });
});
