/** Finds the requests that carry a Secret to a place that whoever sets `hook.args` can choose. */
import type { SecretKey } from '../../crds/credentials.ts';
import type { HookTemplateSpec } from '../../crds/hook-template.ts';
import type { MetricProvider, PrometheusProvider } from '../../crds/provider.ts';
import type { Place, Syntax } from './places/place.ts';
import { promql } from './places/promql.ts';
import { httpUrl } from './places/url.ts';
import { ADDRESS_ARGUMENTS, formOf, NAMESPACE_ARGUMENTS } from './pod-arguments.ts';
import { locateTags, TemplateError } from './template.ts';

/** The Secret keys that authorize a request, by their field paths. */
export function listCredentials(provider: PrometheusProvider): [path: string, key: SecretKey][] {
  const { bearerTokenSecret, basicAuth, oauth2, sigv4 } = provider;
  return Object.entries({
    bearerTokenSecret,
    'basicAuth.username': basicAuth?.username,
    'basicAuth.password': basicAuth?.password,
    'oauth2.clientId': oauth2?.clientId,
    'oauth2.clientSecret': oauth2?.clientSecret,
    'sigv4.accessKeyId': sigv4?.accessKeyId,
    'sigv4.secretAccessKey': sigv4?.secretAccessKey,
    'sigv4.sessionToken': sigv4?.sessionToken,
  }).flatMap(([path, key]) => (key ? [[path, key]] : []));
}

function listSecrets({ web, prometheus }: MetricProvider): string[] {
  const inHeaders = ((web ?? prometheus)?.headers ?? []).map(({ valueFrom }) => valueFrom?.secretKeyRef);
  const keys = [...inHeaders, ...listCredentials(web ?? prometheus ?? {}).map(([, key]) => key)];
  return [...new Set(keys.flatMap((key) => key?.name ?? []))];
}

/** A pod can have the name of any host, but not that of a path or a query. */
function isChosenFreely(name: string, { chooses }: Place): boolean {
  if (chooses === undefined || ADDRESS_ARGUMENTS.includes(name) || NAMESPACE_ARGUMENTS.includes(name)) return false;
  return chooses === 'host' || formOf(name) === undefined;
}

function listChoices(text: string | undefined, syntax: Syntax): string[] {
  try {
    const free = locateTags(text ?? '', syntax).tags.filter(({ name, place }) => isChosenFreely(name, place));
    return [...new Set(free.map(({ name, place }) => `the argument ${name} chooses the ${place.chooses}`))];
  } catch (error) {
    // Such a template sends nothing, and its validation says why.
    if (error instanceof TemplateError) return [];
    throw error;
  }
}

export function warnAboutExposedSecrets({ metrics = [] }: HookTemplateSpec): string[] {
  return metrics.flatMap(({ name, provider = {} }) => {
    const { web, prometheus } = provider;
    const secrets = listSecrets(provider);
    const choices = [
      ...listChoices(web?.url ?? prometheus?.address, httpUrl),
      ...listChoices(prometheus?.query, promql),
    ];
    if (secrets.length === 0 || choices.length === 0) return [];
    return `Metric ${name} sends Secret ${secrets.join(', ')}, and ${choices.join(' and ')}. Whoever can edit a workload or a Release in the namespace can set any argument.`;
  });
}
