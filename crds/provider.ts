/** Schemas of the metric providers. See docs/reference/hook-providers.md. */
import { z } from 'zod';
import { basicAuthSchema, credentialFields, secretKeySchema } from './credentials.ts';
import { labelMap } from './label.ts';
import { podTemplateSchema } from './pod-template.ts';
import { count } from './primitives.ts';
import { type Rule, withRules } from './rule.ts';

const text = z.string().max(65_536);

/** The name or the `containerPort` of a port that a container declares. */
export const declaredPort = z.union([z.int32().min(1).max(65_535), z.string().min(1).max(15)]);

export const tlsSchema = z.object({
  ca: text.optional().describe("PEM-encoded CA certificates to trust instead of the system's."),
  caSecret: secretKeySchema
    .optional()
    .describe(
      "Secret key with PEM-encoded CA certificates to trust instead of the system's. Takes precedence over `ca`.",
    ),
  insecureSkipVerify: z
    .boolean()
    .optional()
    .describe("If true, the server's certificate is not verified. Use only for testing. Defaults to false."),
});

export const headerShape = z.object({
  key: z.string().min(1).max(256).describe('Name of the header.'),
  value: text.optional().describe('Value of the header. May contain `{{ args.NAME }}`.'),
  valueFrom: z
    .object({ secretKeyRef: secretKeySchema.describe('Secret key that holds the value.') })
    .optional()
    .describe('Reads the value of the header from a Secret.'),
});

export const HEADER_RULE: Rule<WebHeader> = {
  cel: 'has(self.value) != has(self.valueFrom)',
  message: 'A header needs either a value or valueFrom.',
  reason: 'FieldValueInvalid',
  isValid: ({ value, valueFrom }) => (value === undefined) !== (valueFrom === undefined),
};

const headersSchema = z
  .array(withRules(headerShape, [HEADER_RULE]))
  .max(64)
  .optional();

const expectedStatus = withRules(z.int32().min(100).max(599), [
  {
    cel: 'self < 300 || self > 399',
    message: 'A redirect is followed automatically, so a 3xx status cannot be expected.',
    reason: 'FieldValueInvalid',
    isValid: (status) => status < 300 || status > 399,
  },
]);

const atMostOne = <Name extends string>(...names: Name[]): Rule<Partial<Record<Name, unknown>>> => ({
  cel: `${names.map((name) => `(has(self.${name}) ? 1 : 0)`).join(' + ')} <= 1`,
  message: `Set at most one of ${names.slice(0, -1).join(', ')} and ${names.at(-1)}.`,
  reason: 'FieldValueInvalid',
  isValid: (fields) => names.filter((name) => fields[name] !== undefined).length <= 1,
});

const webShape = z.object({
  url: text.min(1).describe('The `http://` or `https://` URL to request. May contain `{{ args.NAME }}`.'),
  method: z
    .enum(['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE'])
    .optional()
    .describe(
      'HTTP method; defaults to `GET`. A request may be sent more than once, so the endpoint should be idempotent.',
    ),
  headers: headersSchema.describe('Request headers. Each needs exactly one of `value` and `valueFrom`.'),
  body: text.optional().describe('Request body. May contain `{{ args.NAME }}`. Not allowed with `GET` or `HEAD`.'),
  expectedStatuses: z
    .array(expectedStatus)
    .min(1)
    .max(32)
    .optional()
    .describe(
      'Accepted HTTP status codes, which must not include 3xx; defaults to any 2xx. If set without `jsonPath`, ' +
        '`result` is the status code and the body is ignored.',
    ),
  timeoutSeconds: count
    .optional()
    .describe(
      'Timeout in seconds for the whole request, including redirects and the response body, at most 600. ' +
        'Defaults to 10 if 0 or unset.',
    ),
  jsonPath: z
    .string()
    .max(4096)
    .optional()
    .describe(
      'JSONPath template in kubectl syntax, such as `{$.count}`, that extracts `result` from the JSON response; ' +
        'no match is an Error, but see `dialect`. Defaults to the whole response. Not allowed with `HEAD`.',
    ),
  tls: tlsSchema.optional().describe("Controls how the server's certificate is verified."),
  ...credentialFields,
});

const webProviderSchema = withRules(webShape, [
  atMostOne('oauth2', 'sigv4'),
  {
    cel: "!has(self.body) || (has(self.method) && !(self.method in ['GET', 'HEAD']))",
    message: 'A GET or HEAD request has no body.',
    reason: 'FieldValueInvalid',
    fieldPath: '.body',
    isValid: ({ body, method = 'GET' }) => body === undefined || (method !== 'GET' && method !== 'HEAD'),
  },
  {
    cel: "!has(self.jsonPath) || self.jsonPath == '' || !has(self.method) || self.method != 'HEAD'",
    message: 'jsonPath cannot be used with HEAD, because the response has no body to look at.',
    reason: 'FieldValueInvalid',
    fieldPath: '.jsonPath',
    isValid: ({ jsonPath, method }) => !jsonPath || method !== 'HEAD',
  },
]);

const prometheusShape = z.object({
  address: text
    .optional()
    .describe(
      'Base URL of Prometheus, such as `http://prometheus.monitoring:9090`, with an optional path prefix ' +
        'and query string. May contain `{{ args.NAME }}`. If unset, the run ends with phase Error.',
    ),
  query: text
    .optional()
    .describe('The PromQL query. May contain `{{ args.NAME }}`. If unset, the run ends with phase Error.'),
  headers: headersSchema.describe(
    'Request headers, such as `X-Scope-OrgID`. Each needs exactly one of `value` and `valueFrom`.',
  ),
  timeoutSeconds: count
    .optional()
    .describe('Query timeout in seconds, at most 600, which is also sent to Prometheus. Defaults to 30 if 0 or unset.'),
  bearerTokenSecret: secretKeySchema.optional().describe('Secret key that holds a bearer token.'),
  basicAuth: basicAuthSchema.optional().describe('Credentials for HTTP basic authentication.'),
  ...credentialFields,
  tls: tlsSchema.optional().describe("Controls how the server's certificate is verified."),
  emptyResult: z
    .enum(['Inconclusive', 'Successful', 'Failed', 'Error', 'Evaluate'])
    .optional()
    .describe(
      'Phase of the measurement if the query returns no series; defaults to `Inconclusive`. `Evaluate`, the ' +
        'default in the BCS dialect, instead evaluates the conditions with `result` set to `[]`.',
    ),
});

const prometheusProviderSchema = withRules(prometheusShape, [
  atMostOne('bearerTokenSecret', 'basicAuth', 'oauth2', 'sigv4'),
]);

const kubernetesProviderSchema = z.object({
  function: z
    .enum(['get', 'patch'])
    .describe(
      '`get` compares `fields` with the object: Successful if all are equal, Failed if one differs, and Error ' +
        'if a field or the object is missing. `patch` writes `fields` to the object.',
    ),
  fields: z
    .array(
      z.object({
        path: z
          .string()
          .max(4096)
          .describe(
            'Field path, such as `status.containerStatuses[0].ready`. `patch` accepts only `metadata.labels.KEY` and ' +
              '`metadata.annotations.KEY`, where KEY may contain dots and slashes. Keys that Holdfast uses to manage ' +
              'pods cannot be written.',
          ),
        value: text.describe('The expected value for `get`, or the value to write for `patch`.'),
      }),
    )
    .max(64)
    .describe('Fields to compare or write. At least one is required.'),
});

const timeoutFor = (what: string): z.ZodOptional<typeof count> =>
  count.optional().describe(`How long to wait for the ${what}, in seconds, at most 600. Defaults to 30 if 0 or unset.`);

const execProviderSchema = z.object({
  container: z
    .string()
    .max(63)
    .optional()
    .describe(
      'Container in which to run the command. May contain `{{ args.NAME }}`. Defaults to the container named by ' +
        "the pod's `kubectl.kubernetes.io/default-container` annotation, or else the first of its template.",
    ),
  command: z
    .array(text)
    .max(256)
    .optional()
    .describe(
      'The program and its arguments, run without a shell. Each item may contain `{{ args.NAME }}` and stays one ' +
        'argument. If unset, the run ends with phase Error.',
    ),
  timeoutSeconds: timeoutFor('command'),
});

const rconProviderSchema = z.object({
  protocol: z
    .enum(['Source', 'Quake3', 'Teeworlds'])
    .optional()
    .describe('Defaults to `Source`, which Minecraft speaks too. `Teeworlds` is the console on `ec_port`.'),
  port: declaredPort.describe('Name or number of a port that a container of the pod declares.'),
  passwordSecretRef: secretKeySchema.describe(
    "Secret key that holds the console's password. If the game refuses it, the key `<key>.previous` is tried.",
  ),
  command: z
    .string()
    .min(1)
    .max(4096)
    .describe(
      'One line, of at most 900 bytes when it is sent. May contain `{{ args.NAME }}`, whose value must have no ' +
        'semicolon, double quote or backslash.',
    ),
  timeoutSeconds: timeoutFor('output'),
});

const jobProviderSchema = z.object({
  metadata: z
    .object({
      labels: labelMap.optional().describe('Labels of the Job.'),
      annotations: z
        .record(z.string(), text)
        .meta({ maxProperties: 64 })
        .optional()
        .describe('Annotations of the Job.'),
    })
    .optional()
    .describe('Metadata of the Job.'),
  spec: z
    .looseObject({
      template: podTemplateSchema.describe(
        "Pod template of the Job. A container's `command`, `args` and `env` values and a volume's `claimName` may " +
          'contain `{{ args.NAME }}`, and no other field may. `restartPolicy` defaults to `Never`.',
      ),
    })
    .describe('A standard JobSpec. `ttlSecondsAfterFinished` is not allowed here; set it on the HookTemplate instead.'),
});

const providerShape = z.object({
  web: webProviderSchema
    .optional()
    .describe(
      'Sends one HTTP request per measurement. `result` is a string, or a list for conditions that use it as one. The response may be at most 1 MiB.',
    ),
  prometheus: prometheusProviderSchema
    .optional()
    .describe(
      'Runs one instant query per measurement. `result` is a number for a scalar and a list of numbers for a ' +
        'vector. A NaN value makes the measurement Inconclusive.',
    ),
  kubernetes: kubernetesProviderSchema
    .optional()
    .describe(
      "Reads or patches the pod named by the `PodName` argument, in the HookRun's namespace. The `Group`, " +
        "`Version` and `Kind` arguments select another kind, if `--hook-kinds` allows it. The metric's conditions " +
        'are ignored.',
    ),
  job: jobProviderSchema
    .optional()
    .describe(
      'Runs one Job per measurement, which is Successful if the Job completes and Failed if it fails. The ' +
        "metric's conditions are ignored.",
    ),
  exec: execProviderSchema
    .optional()
    .describe(
      "Runs a command in the pod named by the `PodName` argument, in the HookRun's namespace. A non-zero exit code " +
        'is Failed; otherwise `result` is the trimmed standard output. Requires `--exec-hooks`.',
    ),
  players: z
    .object({})
    .meta({ maxProperties: 0 })
    .optional()
    .describe(
      "Counts the players on the pod named by the `PodName` argument, with the query in its workload's `spec.players`. " +
        '`result` is a number. A server that does not answer is an Error.',
    ),
  rcon: rconProviderSchema
    .optional()
    .describe(
      "Sends a command to the remote console of the pod named by the `PodName` argument, in the HookRun's " +
        'namespace. `result` is the trimmed output.',
    ),
});

const PROVIDER_NAMES = providerShape.keyof().options;

export const metricProviderSchema = withRules(providerShape, [
  {
    cel: `[${PROVIDER_NAMES.map((name) => `has(self.${name})`).join(', ')}].exists_one(given, given)`,
    message: `A provider needs exactly one of ${PROVIDER_NAMES.slice(0, -1).join(', ')} and ${PROVIDER_NAMES.at(-1)}.`,
    reason: 'FieldValueInvalid',
    isValid: (provider) => Object.values(provider).filter((value) => value !== undefined).length === 1,
  },
]);

export type ProviderTls = z.infer<typeof tlsSchema>;
export type ProviderCredentials = Pick<WebProvider, 'oauth2' | 'sigv4'>;
export type WebHeader = z.infer<typeof headerShape>;
export type WebProvider = z.infer<typeof webShape>;
export type PrometheusProvider = z.infer<typeof prometheusShape>;
export type KubernetesProvider = z.infer<typeof kubernetesProviderSchema>;
export type ExecProvider = z.infer<typeof execProviderSchema>;
export type RconProvider = z.infer<typeof rconProviderSchema>;
export type JobProvider = z.infer<typeof jobProviderSchema>;
export type MetricProvider = z.infer<typeof metricProviderSchema>;
