/** `kubectl get --output=json` as a direct request. Waits poll with it, and starting kubectl costs fifty times as much CPU time. */
import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { Agent, request } from 'undici';
import { parse } from 'yaml';

interface Resource {
  /** Such as `/apis/apps/v1`. */
  prefix: string;
  apiVersion: string;
  resource: string;
  singularResource: string;
  shortNames?: string[];
  scope: string;
  responseKind: { kind: string };
}

const FLAGS = {
  namespace: { type: 'string', short: 'n' },
  'all-namespaces': { type: 'boolean', short: 'A' },
  selector: { type: 'string', short: 'l' },
  'field-selector': { type: 'string' },
} as const;
const DISCOVERY = 'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList';

/** By the content of the kubeconfig, which some tests rewrite. */
const readers = new Map<string, ApiReader | undefined>();

/** Returns nothing for what only kubectl can do, such as several kinds at once, other flags or other credentials. */
export async function getDirectly(kubeconfigPath: string, args: string[]) {
  const kubeconfig = readFileSync(kubeconfigPath, 'utf8');
  if (!readers.has(kubeconfig)) readers.set(kubeconfig, createReader(kubeconfig));
  return await readers.get(kubeconfig)?.get(args);
}

function createReader(kubeconfig: string): ApiReader | undefined {
  const { clusters, users, contexts } = parse(kubeconfig);
  if (![clusters, users, contexts].every((list) => list?.length === 1)) return undefined;
  const [{ server, 'certificate-authority': caFile }, { token, ...otherCredentials }] = [
    clusters[0].cluster,
    users[0].user,
  ];
  if (!caFile || !token || Object.keys(otherCredentials).length > 0) return undefined;
  return new ApiReader(server, readFileSync(caFile, 'utf8'), token, contexts[0].context.namespace ?? 'default');
}

class ApiReader {
  readonly #request: (path: string, accept?: string) => ReturnType<typeof request>;
  readonly #namespace: string;
  #resources: Resource[] = [];

  constructor(server: string, ca: string, token: string, namespace: string) {
    const dispatcher = new Agent({ connect: { ca } });
    this.#request = (path, accept = 'application/json') =>
      request(server + path, { dispatcher, headers: { authorization: `Bearer ${token}`, accept } });
    this.#namespace = namespace;
  }

  async get(args: string[]) {
    const { values, positionals } = parseArgs({ args, options: FLAGS, allowPositionals: true, strict: false });
    const [type = '', name, ...others] = positionals.flatMap((word) => word.split('/'));
    if (others.length > 0 || type.includes(',') || Object.keys(values).some((flag) => !(flag in FLAGS)))
      return undefined;
    const found = this.#find(type) ?? (await this.#discover().then(() => this.#find(type)));
    if (found === undefined) return undefined;

    const isInNamespace = found.scope === 'Namespaced' && !values['all-namespaces'];
    const scope = isInNamespace ? `/namespaces/${values.namespace ?? this.#namespace}` : '';
    const query = new URLSearchParams({
      labelSelector: String(values.selector ?? ''),
      fieldSelector: String(values['field-selector'] ?? ''),
    });
    const { statusCode, body } = await this.#request(
      `${found.prefix}${scope}/${found.resource}${name ? `/${name}` : `?${query}`}`,
    );
    const result = JSON.parse(await body.text(), (key, value) => (key === 'managedFields' ? undefined : value));
    if (statusCode !== 200) throw new Error(`Error from server (${result.reason}): ${result.message}`);
    const typeMeta = { apiVersion: found.apiVersion, kind: found.responseKind.kind };
    return name
      ? result
      : { apiVersion: 'v1', kind: 'List', items: result.items.map((item: object) => ({ ...typeMeta, ...item })) };
  }

  #find(type: string): Resource | undefined {
    return this.#resources.find(({ resource, singularResource, shortNames = [] }) =>
      [resource, singularResource, ...shortNames].includes(type.toLowerCase()),
    );
  }

  /** The first group that has a name wins, as in kubectl. */
  async #discover(): Promise<void> {
    const resources: Resource[] = [];
    for (const root of ['/api', '/apis']) {
      const { items = [] } = JSON.parse(await (await this.#request(root, `${DISCOVERY},application/json`)).body.text());
      for (const { metadata, versions } of items) {
        const apiVersion = [metadata.name, versions[0].version].filter(Boolean).join('/');
        for (const each of versions[0].resources ?? [])
          resources.push({ ...each, apiVersion, prefix: `${root}/${apiVersion}` });
      }
    }
    this.#resources = resources;
  }
}
