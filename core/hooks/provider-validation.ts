/** Provider validation that the CRD schema cannot express. */

import type { SecretKey } from '../../crds/credentials.ts';
import type { Metric } from '../../crds/metric.ts';
import type {
  ExecProvider,
  JobProvider,
  KubernetesProvider,
  MetricProvider,
  PrometheusProvider,
  ProviderTls,
  RconProvider,
  WebHeader,
  WebProvider,
} from '../../crds/provider.ts';
import { listCredentials } from './exposed-secrets.ts';
import { countBytes } from './expression/utf8.ts';
import { type ArgumentContext, type ReportHookProblem, reportParseError } from './field-errors.ts';
import { parseFieldPath, parsePatchPath } from './field-path.ts';
import { mapJobTexts } from './job-spec.ts';
import { parseJsonPath } from './json-path.ts';
import { isObjectName } from './object-name.ts';
import { requestBody } from './places/body.ts';
import type { Syntax } from './places/place.ts';
import { promql } from './places/promql.ts';
import { consoleCommand, headerValue, objectName, plainText } from './places/text.ts';
import { httpUrl } from './places/url.ts';
import { listTaggedPaths } from './template.ts';

interface ValidationContext extends ArgumentContext {
  path: string;
  report: ReportHookProblem;
}

type Check<P> = (provider: P, context: ValidationContext) => void;

const MAX_TIMEOUT_SECONDS = 600;
/** The command is sent in a URL. Percent-encoded, this length stays below the API server's limit of 1 MiB. */
const MAX_COMMAND_LENGTH = 65_536;
/** Quake 3 silently cuts a line at 1,024 bytes, which include the password. */
const MAX_RCON_BYTES = 900;
/** The headers that a signature adds. */
export const SIGV4_HEADERS: readonly string[] = ['authorization', 'x-amz-date', 'x-amz-security-token'];
const HTTP_URL = /^https?:\/\/[^/?#]/i;
const HEADER_NAME = /^[\w!#$%&'*+.^`|~-]+$/;
const CONTROL = /[^\t\P{Cc}]/u;

const CHECKS: { [Name in keyof MetricProvider]-?: Check<NonNullable<MetricProvider[Name]>> } = {
  web: checkWeb,
  prometheus: checkPrometheus,
  kubernetes: checkKubernetes,
  job: checkJob,
  exec: checkExec,
  players: (_players, context) => checkPodName(context),
  rcon: checkRcon,
};

/** `path` is the field path of `metric.provider`. */
export function checkProvider(
  metric: Metric,
  path: string,
  report: ReportHookProblem,
  argumentContext: ArgumentContext,
): void {
  const provider = metric.provider ?? {};
  const configured = (Object.keys(CHECKS) as (keyof MetricProvider)[]).filter((name) => provider[name] !== undefined);
  const [name] = configured;
  if (configured.length !== 1 || name === undefined) {
    report(path, `Exactly one provider is needed, not ${configured.length}.`);
    return;
  }
  const check = CHECKS[name] as Check<unknown>;
  check(provider[name], { path: `${path}.${name}`, report, ...argumentContext });
}

function checkWeb(web: WebProvider, context: ValidationContext): void {
  const { path, report } = context;
  const { url = '', headers = [], method = 'GET', body, jsonPath, expectedStatuses, timeoutSeconds, tls } = web;
  checkUrl(url, { ...context, path: `${path}.url` });
  checkHeadersAndCredentials(web, [], context);
  if (body !== undefined) checkTemplate(body, { ...context, path: `${path}.body` }, requestBody(headers));
  if (body !== undefined && (method === 'GET' || method === 'HEAD')) report(`${path}.body`, `A ${method} has no body.`);
  if (jsonPath && method === 'HEAD') report(`${path}.jsonPath`, 'A HEAD response has no body.');
  if (jsonPath) reportParseError(`${path}.jsonPath`, report, () => parseJsonPath(jsonPath));
  if (expectedStatuses?.some((status) => status >= 300 && status <= 399) === true) {
    report(`${path}.expectedStatuses`, 'A redirect is followed, it cannot be expected.');
  }
  checkTimeout(timeoutSeconds, path, report);
  checkTls(tls, path, report);
}

/** `own` lists the headers that the provider always sets. */
function checkHeadersAndCredentials(provider: PrometheusProvider, own: string[], context: ValidationContext): void {
  const { path, report } = context;
  const { headers = [], oauth2, sigv4 } = provider;
  const credentials = listCredentials(provider);
  const generated = [...own, ...(credentials.length > 0 ? ['authorization'] : []), ...(sigv4 ? SIGV4_HEADERS : [])];
  for (const [index, header] of headers.entries()) {
    const headerPath = `${path}.headers[${index}]`;
    checkHeader(header, { ...context, path: headerPath });
    if (generated.includes(header.key.toLowerCase())) report(`${headerPath}.key`, `The provider sets ${header.key}.`);
  }
  for (const [field, key] of credentials) checkSecret(key, `${path}.${field}`, report);
  // With an argument, the editor of a workload could choose who gets the client secret.
  if (oauth2?.tokenUrl.includes('{{')) report(`${path}.oauth2.tokenUrl`, 'Cannot contain arguments.');
  else if (oauth2) checkUrl(oauth2.tokenUrl, { ...context, path: `${path}.oauth2.tokenUrl` });
}

function checkHeader({ key, value, valueFrom }: WebHeader, context: ValidationContext): void {
  const { path, report } = context;
  if (!HEADER_NAME.test(key)) report(`${path}.key`, `${JSON.stringify(key)} cannot be the name of a header.`);
  const rendered =
    value === undefined ? undefined : checkTemplate(value, { ...context, path: `${path}.value` }, headerValue);
  if (rendered !== undefined && CONTROL.test(rendered)) {
    report(`${path}.value`, 'A header cannot hold line breaks or other control characters.');
  }
  checkSecret(valueFrom?.secretKeyRef, `${path}.valueFrom.secretKeyRef`, report);
}

function checkPrometheus(prometheus: PrometheusProvider, context: ValidationContext): void {
  const { path, report } = context;
  const { address = '', query = '', timeoutSeconds, tls } = prometheus;
  checkUrl(address, { ...context, path: `${path}.address` });
  if (query === '') report(`${path}.query`, 'A query is needed.');
  checkTemplate(query, { ...context, path: `${path}.query` }, promql);
  checkHeadersAndCredentials(prometheus, ['content-type'], context);
  checkTimeout(timeoutSeconds, path, report);
  checkTls(tls, path, report);
}

function checkKubernetes({ function: verb, fields = [] }: KubernetesProvider, context: ValidationContext): void {
  const { path, report } = context;
  if (fields.length === 0) report(`${path}.fields`, 'At least one field is needed.');
  checkPodName(context);
  const parse = verb === 'patch' ? parsePatchPath : parseFieldPath;
  for (const [index, field] of fields.entries()) {
    reportParseError(`${path}.fields[${index}].path`, report, () => parse(field.path ?? ''));
  }
}

function checkJob({ metadata, spec }: JobProvider, context: ValidationContext): void {
  const { path, report } = context;
  if (spec.ttlSecondsAfterFinished !== undefined) {
    const message = 'The Job is kept as long as its HookRun; set ttlSecondsAfterFinished of the HookTemplate.';
    report(`${path}.spec.ttlSecondsAfterFinished`, message);
  }
  const rest = mapJobTexts(spec, (subpath, text, syntax) => {
    const field = `${path}.spec.${subpath}`;
    const rendered = checkTemplate(text, { ...context, path: field }, syntax);
    if (syntax === objectName && rendered !== undefined && !isObjectName(rendered))
      report(field, 'Must be the name of a PersistentVolumeClaim.');
    return '';
  });
  for (const field of listTaggedPaths({ metadata, spec: rest }, path))
    report(
      field,
      "Cannot contain arguments. A Job has them only in command, args, env values and a volume's claimName.",
    );
}

function checkExec({ container = '', command = [], timeoutSeconds }: ExecProvider, context: ValidationContext): void {
  const { path, report } = context;
  const rendered = command.map((text, index) => checkTemplate(text, { ...context, path: `${path}.command[${index}]` }));
  if (command.length === 0 || rendered[0] === '') report(`${path}.command`, 'A command is needed.');
  if (rendered.join('').length > MAX_COMMAND_LENGTH) {
    report(`${path}.command`, `Must not be longer than ${MAX_COMMAND_LENGTH} characters in total.`);
  }
  for (const [index, text] of rendered.entries()) {
    if (text?.includes('\0')) report(`${path}.command[${index}]`, 'A command cannot hold a NUL character.');
  }
  checkTemplate(container, { ...context, path: `${path}.container` });
  checkPodName(context);
  checkTimeout(timeoutSeconds, path, report);
}

function checkRcon(
  { command = '', passwordSecretRef, timeoutSeconds }: RconProvider,
  context: ValidationContext,
): void {
  const { path, report } = context;
  const field = `${path}.command`;
  const rendered = checkTemplate(command, { ...context, path: field }, consoleCommand);
  const line = rendered ?? command;
  if (line.trim() === '') report(field, 'A command is needed.');
  if (CONTROL.test(line)) report(field, 'A command cannot hold line breaks or other control characters.');
  if (countBytes(line) > MAX_RCON_BYTES) report(field, `Must not be longer than ${MAX_RCON_BYTES} bytes.`);
  checkSecret(passwordSecretRef, `${path}.passwordSecretRef`, report);
  checkPodName(context);
  checkTimeout(timeoutSeconds, path, report);
}

function checkPodName({ path, report, args }: ValidationContext): void {
  if (args === undefined || args.get('PodName')) return;
  report(path, 'The argument PodName, which names the target object, has no value.');
}

/** Checks only the URL prefix if argument values are unknown. */
function checkUrl(url: string, context: ValidationContext): void {
  const rendered = checkTemplate(url, context, httpUrl);
  const [start = ''] = url.split('{{', 1);
  const isValid = rendered === undefined ? isUrlPrefix(start) : HTTP_URL.test(rendered) && URL.canParse(rendered);
  if (isValid) return;
  context.report(context.path, url === '' ? 'A URL is needed.' : 'This is not a valid http or https URL.');
}

function isUrlPrefix(start: string): boolean {
  const isPart = ['http://', 'https://'].some((scheme) => scheme.startsWith(start.toLowerCase()));
  return isPart || HTTP_URL.test(start);
}

/** Returns the rendered string, or undefined if it cannot be rendered. */
function checkTemplate(
  text: string,
  { path, report, fill }: ValidationContext,
  syntax: Syntax = plainText,
): string | undefined {
  let rendered: string | undefined;
  reportParseError(path, report, () => {
    rendered = fill(path, text, syntax);
  });
  return rendered;
}

function checkTls(tls: ProviderTls | undefined, path: string, report: ReportHookProblem): void {
  checkSecret(tls?.caSecret, `${path}.tls.caSecret`, report);
}

function checkSecret(key: SecretKey | undefined, path: string, report: ReportHookProblem): void {
  if (key === undefined || isObjectName(key.name ?? '')) return;
  report(`${path}.name`, `${JSON.stringify(key.name)} cannot be the name of a Secret.`);
}

function checkTimeout(seconds: number | undefined, path: string, report: ReportHookProblem): void {
  if (seconds === undefined || (seconds >= 0 && seconds <= MAX_TIMEOUT_SECONDS)) return;
  report(`${path}.timeoutSeconds`, `Must be between 0 and ${MAX_TIMEOUT_SECONDS}.`);
}
