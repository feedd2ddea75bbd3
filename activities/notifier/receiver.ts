/** Reads where a Notifier's messages go, and checks that the controller may call it. */
import { isAtHost } from '../../core/util/url-host.ts';
import type { Notifier } from '../../crds/notifier.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { isApiError } from '../../kubernetes/errors.ts';
import { secrets } from '../../kubernetes/resource-types.ts';
import type { HookAgents } from '../hooks/http/agents.ts';
import { AddressDenied } from '../hooks/http/guard.ts';

export interface ReceiverPorts {
  client: Pick<KubernetesClient, 'get'>;
  agents: Pick<HookAgents, 'check'>;
}

/** Both values come from one Secret, so a Notifier's author cannot send the credentials anywhere else. */
export interface Receiver {
  url: URL;
  authorization?: string;
}

/** Why a Notifier is not ready. The message quotes no part of the Secret. */
interface ReceiverProblem {
  reason: 'SecretMissing' | 'SecretForbidden' | 'InvalidSecret' | 'HostMismatch' | 'AddressDenied' | 'HostNotFound';
  message: string;
}

const DEFAULT_HOSTS = { Slack: 'hooks.slack.com', Discord: 'discord.com', CloudEvents: undefined };
const HEADER_VALUE = /^[\x20-\x7e]+$/;

/** @throws ApiError if the API server is unavailable. */
export async function resolveReceiver(
  { client, agents }: ReceiverPorts,
  { metadata: { namespace }, spec: { secretName: name, format, host = DEFAULT_HOSTS[format] } }: Notifier,
  signal: AbortSignal,
): Promise<Receiver | ReceiverProblem> {
  const problem = (reason: ReceiverProblem['reason'], text: string): ReceiverProblem => ({
    reason,
    message: `spec.secretName: Secret ${name} ${text}`,
  });
  if (host === undefined) return { reason: 'HostMismatch', message: `spec.host: Required for the format ${format}` };
  try {
    const { data = {} } = await client.get(secrets, { namespace, name }, { signal });
    const receiver = parseReceiver(data);
    if (typeof receiver === 'string') return problem('InvalidSecret', receiver);
    // Before the host is resolved. Redirects need no check, because those of a POST are not followed.
    if (!isAtHost(receiver.url, host))
      return problem('HostMismatch', `has a url whose host or port is not ${host}, which spec.host requires`);
    const refusal = await checkHost(agents, receiver.url);
    return refusal === undefined ? receiver : problem(refusal.reason, refusal.message);
  } catch (error) {
    if (isApiError(error, 'notFound')) return problem('SecretMissing', 'does not exist');
    if (isApiError(error, 'forbidden')) return problem('SecretForbidden', 'may not be read by the controller');
    throw error;
  }
}

/** Returns a string if the Secret is invalid. */
function parseReceiver(data: Record<string, string>): Receiver | string {
  const decode = (encoded = ''): string => Buffer.from(encoded, 'base64').toString('utf8').trim();
  if (data.url === undefined) return 'has no key url';
  const url = URL.parse(decode(data.url));
  if (url?.protocol !== 'http:' && url?.protocol !== 'https:') return 'has no valid http or https URL in its key url';
  const authorization = decode(data.authorization ?? data.Authorization);
  if (authorization === '') return { url };
  return HEADER_VALUE.test(authorization)
    ? { url, authorization }
    : 'must have one line of ASCII characters in its key authorization';
}

/** Other DNS errors are transient. Each connection is checked again. */
async function checkHost(agents: ReceiverPorts['agents'], url: URL): Promise<ReceiverProblem | undefined> {
  try {
    await agents.check(url);
    return undefined;
  } catch (error) {
    if (error instanceof AddressDenied) return { reason: 'AddressDenied', message: `has a url ${DENIED}` };
    const isUnknown = (error as NodeJS.ErrnoException).code === 'ENOTFOUND';
    return isUnknown ? { reason: 'HostNotFound', message: 'has a url whose host name is not known' } : undefined;
  }
}

/** Replaces the guard's message, which names the address or the port. */
export const DENIED = 'that the controller may not call (--hook-deny, --hook-allow, --hook-deny-endpoints)';
