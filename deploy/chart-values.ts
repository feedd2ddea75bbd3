/** The source of the chart's values.schema.json. Defaults and descriptions are in chart/values.yaml. */
import { z } from 'zod';
import { LOG_LEVELS } from '../workers/config.ts';
import { HOOK_KIND } from '../workers/hook-kinds.ts';

const text = z.string();
const name = z.string().min(1);
const flag = z.boolean();
const labels = z.record(text, text).optional();
/** Passed on to Kubernetes, which validates it. Optional, because Helm removes a value that is set to null. */
const object = z.looseObject({}).optional();
const objects = z.array(z.looseObject({})).optional();

const image = z.strictObject({
  repository: text,
  tag: text.regex(/^(\w[\w.-]{0,127})?$/),
  digest: text.regex(/^(sha256:[0-9a-f]{64})?$/),
  pullPolicy: z.enum(['Always', 'IfNotPresent', 'Never']),
});

const temporal = z.strictObject({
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

export const chartValuesSchema: z.ZodType = z.strictObject({
  // Set when this is a subchart.
  global: object,
  enabled: flag.optional(),
  image,
  imagePullSecrets: z.array(z.strictObject({ name })),
  replicas: z.int32().min(0),
  logLevel: z.enum(LOG_LEVELS),
  extraArgs: z.array(text),
  extraEnv: objects,
  temporal,
  trialTemporal: z.strictObject({ image, storage: z.strictObject({ size: name, className: text }), resources: object }),
  crds: z.strictObject({ install: flag }),
  hookKinds: z.array(text.regex(HOOK_KIND)),
  hookSecrets: flag,
  writePaused: flag,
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
  networkPolicy: z.strictObject({ enabled: flag, metricsFrom: objects, egress: objects }),
});
