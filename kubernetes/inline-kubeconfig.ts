/**
 * Validates a kubeconfig from an untrusted source. A kubeconfig can run programs and read files, such as the
 * controller's own token, so only the fields listed here are accepted. Errors never quote the content.
 */
import { parse } from 'yaml';
import { z } from 'zod';

const MAX_BYTES = 256 * 1024;
const text = z.string().optional();

const clusterSchema = z.strictObject({
  server: z.url({ protocol: /^https$/, error: 'must be an https URL' }),
  'certificate-authority-data': text,
  'insecure-skip-tls-verify': z.boolean().optional(),
  'tls-server-name': text,
  'proxy-url': text,
  'disable-compression': z.boolean().optional(),
  extensions: z
    .unknown()
    .optional()
    .transform(() => undefined),
});

const userSchema = z.strictObject({
  token: z
    .string()
    .trim()
    .regex(/^[!-~]+$/, 'must be one word')
    .optional(),
  'client-certificate-data': text,
  'client-key-data': text,
});

const name = z.string().min(1);
const kubeconfigSchema = z.object({
  'current-context': name,
  clusters: z.array(z.object({ name, cluster: clusterSchema })),
  users: z.array(z.object({ name, user: userSchema })),
  contexts: z.array(z.object({ name, context: z.object({ cluster: name, user: name }) })),
});

export class InvalidKubeconfigError extends Error {}

/** Returns the accepted fields as JSON. @throws InvalidKubeconfigError that names the field. */
export function sanitizeKubeconfig(content: Buffer): string {
  if (content.length > MAX_BYTES) throw new InvalidKubeconfigError(`it is larger than ${MAX_BYTES} bytes`);
  const { data, error } = kubeconfigSchema.safeParse(parseYaml(content.toString()));
  if (error !== undefined) throw new InvalidKubeconfigError(error.issues.slice(0, 3).map(describeIssue).join('; '));
  const context = data.contexts.find((each) => each.name === data['current-context'])?.context;
  if (
    !data.clusters.some((each) => each.name === context?.cluster) ||
    !data.users.some((each) => each.name === context?.user)
  )
    throw new InvalidKubeconfigError('current-context must name a context whose cluster and user exist');
  return JSON.stringify(data);
}

/** Where the current context of a result of `sanitizeKubeconfig` leads. */
export function endpointOf(kubeconfig: string): { server: string; proxyUrl: string | undefined } {
  const data: z.infer<typeof kubeconfigSchema> = JSON.parse(kubeconfig);
  const context = data.contexts.find((each) => each.name === data['current-context'])?.context;
  const cluster = data.clusters.find((each) => each.name === context?.cluster)?.cluster;
  return { server: cluster?.server ?? '', proxyUrl: cluster?.['proxy-url'] || undefined };
}

function parseYaml(content: string): unknown {
  try {
    return parse(content, { logLevel: 'error' });
  } catch {
    throw new InvalidKubeconfigError('it is not valid YAML');
  }
}

function describeIssue(issue: z.core.$ZodIssue): string {
  const path = z.core.toDotPath(issue.path) || 'the document';
  if (issue.code !== 'unrecognized_keys') return `${path}: ${issue.message}`;
  // After a syntax mistake such as a missing space, the key can contain a credential.
  const key = /^[A-Za-z-]{0,24}/.exec(issue.keys[0] ?? '')?.[0];
  return `${path}.${key} is not allowed: use an inline token or certificate`;
}
