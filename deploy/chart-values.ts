/** The source of the chart's values.schema.json. Defaults and descriptions are in chart/values.yaml. */

import { z } from 'zod';
import { REMOVAL_RUN_TTL_SECONDS } from '../core/admission/removal-run.ts';
import { SELECTABLE_PROVIDERS } from '../core/hooks/provider-policy.ts';
import { MAX_LEASE_SECONDS, MIN_LEASE_SECONDS } from '../core/installation/lease-times.ts';
import { MAX_SYNC_SECONDS } from '../core/services/proxy-lag.ts';
import { LABEL_KEY_PATTERN } from '../crds/api.ts';
import { DIALECTS } from '../crds/metric.ts';
import { MAX_DRAIN_SECONDS, MIN_RESULT_SECONDS } from '../workers/admission/config.ts';
import { LOG_LEVELS } from '../workers/config.ts';
import { HOOK_KIND, SERVICE_ACCOUNT_RULE } from '../workers/hooks/config.ts';
import { METRICS_MODES } from '../workers/metrics/mode.ts';
import { KUBELET_DIRECTORY_PATTERN } from './manifests/node-agent.ts';

const text = z.string();
const name = z.string().min(1);
const flag = z.boolean();
const labels = z.record(text, text).optional();
/** Passed on to Kubernetes, which validates it. Optional, because Helm removes a value that is set to null. */
const object = z.looseObject({}).optional();
const objects = z.array(z.looseObject({})).optional();
const quantity = z.union([z.number().positive(), text.regex(/^\d+(\.\d+)?(m|k|[KMGTPE]i|[MGTPE]|e\d+)?$/)]);
const quantities = z.record(text, quantity).optional();

const image = z.strictObject({
  repository: text,
  tag: text.regex(/^(\w[\w.-]{0,127})?$/),
  digest: text.regex(/^(sha256:[0-9a-f]{64})?$/),
  pullPolicy: z.enum(['Always', 'IfNotPresent', 'Never']),
});

const imageName = text.regex(/^\S*$/).optional();

const temporal = z.strictObject({
  postgres: z.strictObject({ secretName: text.optional(), resources: object }).optional(),
  images: z.strictObject({ proxy: imageName, server: imageName, tools: imageName, ui: imageName }).optional(),
  address: text.regex(/^((\[[0-9a-fA-F:]+\]|[\w.-]+):\d{1,5})?$/),
  namespace: name,
  apiKey: z.strictObject({ secretName: text, key: name }),
  tls: z.strictObject({
    enabled: flag,
    serverName: text,
    ca: z.strictObject({ secretName: text, key: name }),
    clientCertificate: z.strictObject({ secretName: text }),
  }),
});

const imagePullSecrets = z.array(z.strictObject({ name }));
const vmImage = image.omit({ pullPolicy: true }).partial();

const vmController = z.strictObject({
  cpuOvercommit: z.number().min(1).max(64),
  numaThreshold: z.int32().min(1).max(100),
  tieBreak: z.enum(['pack', 'spread']),
  unreachableSeconds: z.int32().min(1).max(3600),
  schedulingSeconds: z.int32().min(1).max(86_400),
  podAnnotations: z.array(text.regex(new RegExp(LABEL_KEY_PATTERN))),
});

const vm = z.strictObject({
  enabled: flag,
  member: flag,
  agentImage: vmImage,
  runtimeImage: vmImage,
  imagePullSecrets,
  accelerator: z.enum(['kvm', 'tcg']),
  nodeSelector: labels,
  tolerations: objects,
  kubeletDirectory: text.regex(KUBELET_DIRECTORY_PATTERN),
  // Has no effect. Stored values may have it.
  keepDeletedDisks: flag,
  controller: vmController.partial(),
});

const podRemoval = z.strictObject({
  enabled: flag,
  resultSeconds: z.int32().min(MIN_RESULT_SECONDS).max(REMOVAL_RUN_TTL_SECONDS),
  disruptionBudget: flag,
  exemptUsers: z.array(name),
  deletionExemptUsers: z.array(name),
});

const admissionTls = z.strictObject({
  secretName: text,
  caBundle: text.regex(/^$|-----BEGIN CERTIFICATE-----/),
  certManagerCertificate: text,
});

const admission = z.strictObject({
  enabled: flag,
  // Has no effect. Stored values may have it.
  failurePolicy: text,
  hostNetwork: flag,
  // The server is not root, and on a node's network it also takes the next port.
  port: z.literal(0).or(z.int32().min(1024).max(65_534)),
  namespaceSelector: z.strictObject({ matchLabels: labels, matchExpressions: objects }),
  podRemoval: podRemoval.partial(),
  hookTemplates: z.strictObject({ enabled: flag }).partial(),
  tls: admissionTls.partial(),
  resources: object,
});

const dashboard = z.strictObject({
  enabled: flag,
  publicUrl: text.regex(/^(https?:\/\/[^\s/?#@]+(\/[\w.~-]+)*\/?)?$/),
  temporalUiUrl: text.regex(/^(https?:\/\/[^\s/?#@]+(\/[^\s?#]*)?)?$/),
  resources: object,
});

const DNS_NAME_OR_IP = /^([a-z0-9]([a-z0-9.-]*[a-z0-9])?|([0-9a-f]{0,4}:){2,7}[0-9a-f]{0,4})$/;

const namespaces = z.array(text.regex(/^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/));

const allocator = z.strictObject({
  namespaces,
  replicas: z.int32().min(0),
  kubernetesApi: flag,
  idKey: text,
  listName: name,
  service: z.strictObject({ type: z.enum(['ClusterIP', 'NodePort', 'LoadBalancer']), annotations: labels }).partial(),
  tls: z.strictObject({ enabled: flag, extraHosts: z.array(text.regex(DNS_NAME_OR_IP)), secretName: text }).partial(),
  clientAuth: z.strictObject({ enabled: flag, secretName: text }).partial(),
  resources: object,
});

const hooks = z.strictObject({
  providers: z.array(z.enum(SELECTABLE_PROVIDERS)),
  jobServiceAccounts: z.array(text.regex(SERVICE_ACCOUNT_RULE)),
  denyEndpoints: z.array(text.regex(/^(temporal|(\[[0-9a-fA-F:.]+\]|\*|[\w.-]+):\d{1,5})$/)),
  dialect: z.enum(DIALECTS),
});

export const chartValuesSchema: z.ZodType = z.strictObject({
  // Set when this is a subchart.
  global: object,
  enabled: flag.optional(),
  image,
  imagePullSecrets,
  replicas: z.int32().min(0),
  logLevel: z.enum(LOG_LEVELS),
  leaseSeconds: z.int32().min(MIN_LEASE_SECONDS).max(MAX_LEASE_SECONDS).optional(),
  kubeProxySyncSeconds: z.int32().min(0).max(MAX_SYNC_SECONDS).optional(),
  maxDrainSeconds: z.int32().min(0).max(MAX_DRAIN_SECONDS).optional(),
  extraArgs: z.array(text),
  extraEnv: objects,
  temporal,
  trialTemporal: z.strictObject({ image, storage: z.strictObject({ size: name, className: text }), resources: object }),
  crds: z.strictObject({ install: flag }),
  hookKinds: z.array(text.regex(HOOK_KIND)),
  hookSecrets: flag,
  // Has no effect, because the role for finalizers allows the same patch. Stored values may have it.
  writePaused: flag.optional(),
  deleteProtection: flag,
  resources: object,
  podLabels: labels,
  podAnnotations: labels,
  affinity: object,
  nodeSelector: labels,
  tolerations: objects,
  priorityClassName: text,
  podSecurityContext: object,
  podDisruptionBudget: z.strictObject({ enabled: flag }),
  serviceMonitor: z.strictObject({ enabled: flag, labels, interval: text.regex(/^(\d+(ms|s|m|h))+$/) }),
  prometheusRule: z.strictObject({ enabled: flag, labels }),
  networkPolicy: z.strictObject({
    enabled: flag,
    metricsFrom: objects,
    admissionFrom: objects,
    dashboardFrom: objects,
    allocatorFrom: objects,
    egress: objects,
  }),
  // Optional at every level, because `helm upgrade --reuse-values` ignores the defaults that a newer chart adds.
  namespaces: namespaces.optional(),
  singleNode: flag.optional(),
  // Has no effect. The stored values of a release may have it.
  safeDefaults: flag.nullable().optional(),
  allPods: z.strictObject({ labels, annotations: labels, limits: quantities, minRequests: quantities }).optional(),
  metricsMode: z.enum(METRICS_MODES).optional(),
  grafanaDashboard: z.strictObject({ enabled: flag, labels }).partial().optional(),
  vm: vm.partial().optional(),
  admission: admission.partial().optional(),
  dashboard: dashboard.partial().optional(),
  allocator: allocator.partial().optional(),
  argoCd: z
    .strictObject({
      watcher: z.union([z.boolean(), z.literal('auto')]).optional(),
      namespace: text.regex(/^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)?$/).optional(),
    })
    .optional(),
  deployments: z
    .strictObject({
      mode: z.enum(['none', 'opt-in', 'replace']),
      bootstrapNamespaces: z.array(text.regex(/^[a-z0-9-]+$/)),
      nativeControllerUsers: z.array(text.min(1)).min(1),
    })
    .partial()
    .optional(),
  hooks: hooks.partial().optional(),
  execHooks: z.strictObject({ enabled: flag.optional() }).optional(),
  agonesSdk: z.strictObject({ enabled: flag.nullable().optional() }).optional(),
  userRoles: flag.optional(),
  leaseReaderBinding: flag.optional(),
  busyboxImage: imageName,
});
