import { expect, onTestFinished, test, vi } from 'vitest';
import { ApiError } from '../../kubernetes/errors.ts';
import { NOTIFICATION, notifier } from '../../test/support/fixtures/notifiers.ts';
import { useTestClock } from '../../test/support/test-clock.ts';
import { RESPONSE_BODY, startReceiver, WEBHOOK_PATH, WEBHOOK_TOKEN } from '../../test/support/webhook-receiver.ts';
import { AddressPolicy } from '../hooks/http/addresses.ts';
import { HookAgents } from '../hooks/http/agents.ts';
import { resolveReceiver } from './receiver.ts';
import { type SendPorts, sendNotification } from './send.ts';
import type { SendRequest } from './types.ts';

useTestClock('ticking');

const SIGNAL = new AbortController().signal;
const REQUEST: SendRequest = {
  id: 'abc',
  workflowId: 'notification/games/ops/abc',
  notifier: { namespace: 'games', name: 'ops', uid: 'uid-of-ops' },
  notification: NOTIFICATION,
  attempt: { number: 1, elapsedMs: 0 },
};

function setUp(secret: Record<string, string> | ApiError, agents = new HookAgents(), host?: string) {
  onTestFinished(() => agents.close());
  const get = async ({ kind }: { kind: string }) => {
    if (kind === 'Notifier') return notifier({ host: host ?? URL.parse('url' in secret ? secret.url : '')?.host });
    if (secret instanceof ApiError) throw secret;
    return { data: Object.fromEntries(Object.entries(secret).map(([key, value]) => [key, btoa(value)])) };
  };
  const patch = vi.fn(async (..._: unknown[]) => ({}));
  const [warn, countAttempt] = [vi.fn(), vi.fn()];
  const ports = {
    client: { get, patch },
    agents,
    log: { warn },
    nowMs: Date.now,
    countAttempt,
  } as unknown as SendPorts;
  const send = (request: Partial<SendRequest> = {}) => sendNotification(ports, { ...REQUEST, ...request }, SIGNAL);
  return { ports, send, patch, warn, countAttempt };
}

test('posts the message with the authorization, and reports it', async () => {
  const { url, requests } = await startReceiver();
  const { send, patch, countAttempt } = setUp({ url: `${url}\n`, authorization: `${WEBHOOK_TOKEN}\n` });
  expect(await send()).toEqual({ result: 'Delivered' });
  expect(requests).toMatchObject([{ path: WEBHOOK_PATH, headers: { authorization: WEBHOOK_TOKEN } }]);
  expect(patch.mock.calls[0]?.[2]).toMatchObject({ body: { status: { lastAttempt: { result: 'Delivered' } } } });
  expect(countAttempt).toHaveBeenCalledWith(expect.anything(), 'Delivered');
});

test('a failed status write does not send the message again', async () => {
  const { send, patch } = setUp({ url: (await startReceiver()).url });
  patch.mockRejectedValue(new Error('unavailable'));
  expect(await send()).toEqual({ result: 'Delivered' });
});

test('waits for Retry-After, gives up after an hour, and reveals neither the URL nor the response', async () => {
  const { url, port } = await startReceiver([{ status: 429, headers: { 'retry-after': '30' } }, { status: 500 }]);
  const { send, patch, warn } = setUp({ url, authorization: WEBHOOK_TOKEN });
  const results = [await send(), await send({ attempt: { number: 40, elapsedMs: 3_600_000 } })];
  expect(results).toEqual([
    { result: 'Retrying', cause: 'the receiver answered 429', retryInMs: expect.toSatisfy((ms) => ms > 30_000) },
    { result: 'Failed', cause: 'the receiver answered 500' },
  ]);
  const message = 'Could not send "GameDeployment games/lobby failed": the receiver answered 500';
  expect(patch.mock.calls[1]?.[2]).toMatchObject({ body: { status: { lastFailure: { message } } } });
  const output = JSON.stringify([patch.mock.calls, warn.mock.calls]);
  for (const text of [`:${port}`, WEBHOOK_PATH, WEBHOOK_TOKEN, RESPONSE_BODY]) expect(output).not.toContain(text);
});

test('does not follow a redirect', async () => {
  const { url, requests } = await startReceiver([{ status: 307, headers: { location: '/moved' } }]);
  expect(await setUp({ url }).send()).toEqual({
    result: 'Failed',
    cause: 'a redirect of a POST, which is not followed',
  });
  expect(requests).toHaveLength(1);
});

test('with spec.host, an edit of the Secret cannot choose another server', async () => {
  const [pinned, other] = [await startReceiver(), await startReceiver()];
  const host = `127.0.0.1:${pinned.port}`;
  const secret = { url: pinned.url };
  const { send } = setUp(secret, undefined, host);
  expect(await send()).toEqual({ result: 'Delivered' });
  for (const url of [other.url, `http://${host}@127.0.0.1:${other.port}/`]) {
    secret.url = url;
    expect(await send()).toMatchObject({
      result: 'Retrying',
      cause: `spec.secretName: Secret webhook has a url whose host or port is not ${host}, which spec.host requires`,
    });
  }
  secret.url = pinned.url;
  pinned.answers.push({ status: 307, headers: { location: other.url } });
  expect(await send()).toMatchObject({ result: 'Failed' });
  expect([pinned.requests.length, other.requests.length]).toEqual([2, 0]);
});

test.each([
  ['Chat.Example', 'https://chat.example/a', undefined],
  ['chat.example:443', 'https://chat.example/a', undefined],
  ['[fd00:0::1]:8080', 'http://[fd00::1]:8080/a', undefined],
  ['chat.example', 'https://chat.example:8443/a', 'HostMismatch'],
  ['chat.example:443', 'http://chat.example/a', 'HostMismatch'],
  ['chat.example', 'https://chat.example.test/a', 'HostMismatch'],
  ['chat.example:99999', 'https://chat.example/a', 'HostMismatch'],
])('spec.host %s and the URL %s give the problem %s', async (host, url, reason) => {
  const ports = { ...setUp({ url }).ports, agents: { check: async () => {} } };
  const receiver = await resolveReceiver(ports, notifier({ host }), SIGNAL);
  expect('reason' in receiver ? receiver.reason : undefined).toBe(reason);
});

test.each([
  ['Slack', 'https://hooks.slack.com/a', undefined],
  ['Discord', 'https://discord.com/api/webhooks/a', undefined],
  ['Slack', 'https://chat.example/a', expect.stringContaining('is not hooks.slack.com, which spec.host requires')],
  ['Discord', 'https://hooks.slack.com/a', expect.stringContaining('is not discord.com')],
  ['CloudEvents', 'https://chat.example/a', 'spec.host: Required for the format CloudEvents'],
] as const)('without spec.host, %s and the URL %s', async (format, url, message) => {
  const ports = { ...setUp({ url }).ports, agents: { check: async () => {} } };
  const receiver = await resolveReceiver(ports, notifier({ format }), SIGNAL);
  expect('message' in receiver ? receiver.message : undefined).toEqual(message);
});

test('sends nothing for an earlier Notifier of the name', async () => {
  const { url, requests } = await startReceiver();
  const result = await setUp({ url }).send({ notifier: { ...REQUEST.notifier, uid: 'earlier' } });
  expect([result, requests]).toEqual([{ result: 'NotifierDeleted' }, []]);
});

test('applies the network rules of hooks, without naming the address', async () => {
  const { url, requests } = await startReceiver();
  const agents = new HookAgents({ policy: new AddressPolicy({ deny: ['127.0.0.0/8'], allow: [] }) });
  const result = await setUp({ url }, agents).send();
  expect(result).toMatchObject({ result: 'Retrying', cause: expect.stringMatching(/^spec.secretName: .*--hook-deny/) });
  expect(JSON.stringify(result)).not.toContain('127.0');
  expect(requests).toEqual([]);
});

const apiError = (reason: 'notFound' | 'forbidden') => new ApiError(reason, { reason, sent: true });

test.each([
  [apiError('notFound'), 'SecretMissing', 'does not exist'],
  [apiError('forbidden'), 'SecretForbidden', 'may not be read by the controller'],
  [{ address: 'http://chat.test' }, 'InvalidSecret', 'has no key url'],
  [{ url: 'chat.test/secret' }, 'InvalidSecret', 'has no valid http or https URL in its key url'],
  [{ url: 'ftp://chat.test' }, 'InvalidSecret', 'has no valid http or https URL in its key url'],
  [
    { url: 'http://chat.test', Authorization: 'one\ntwo' },
    'InvalidSecret',
    'must have one line of ASCII characters in its key authorization',
  ],
  [{ url: 'http://chat.test' }, 'HostNotFound', 'has a url whose host name is not known'],
])('names the field of a bad Secret: %j', async (secret, reason, text) => {
  const lookUp = () => Promise.reject(Object.assign(new Error('unknown'), { code: 'ENOTFOUND' }));
  const { ports } = setUp(secret, new HookAgents({ lookUp }));
  expect(await resolveReceiver(ports, notifier({ host: 'chat.test' }), SIGNAL)).toEqual({
    reason,
    message: `spec.secretName: Secret webhook ${text}`,
  });
});
