/** A Secret that a hook sends must not appear in the HookRun, its events, the workflow history or the worker output. */

import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { readResult } from '../../../core/util/run-result.ts';
import type { Metric } from '../../../crds/metric.ts';
import { eventually } from '../../support/eventually.ts';
import { HookFixture } from './fixture.ts';
import { extractHistoryText } from './history-text.ts';

const TOKEN = 'hunter2-"quoted"-hunter2';
const PASSWORD = 'p4ssw0rd-p4ssw0rd';
const SECRET_ENCODINGS = [TOKEN, PASSWORD, `ana:${PASSWORD}`].flatMap((secret) => [
  secret,
  Buffer.from(secret).toString('base64'),
  encodeURIComponent(secret),
  JSON.stringify(secret).slice(1, -1),
]);

let fixture: HookFixture;
let server: Server;
/** The `x-token` and `authorization` headers received, to verify that the Secrets were sent. */
const received: string[] = [];

/** The server echoes the credentials, as debugging servers do. */
beforeAll(async () => {
  fixture = await HookFixture.open();
  server = createServer((request, response) => {
    const echo = [request.headers['x-token'], request.headers.authorization].join(' ');
    received.push(echo);
    const isQuery = request.url?.includes('/api/v1/query') === true;
    if (isQuery) response.writeHead(400).end(JSON.stringify({ status: 'error', errorType: 'bad', error: echo }));
    else response.end(JSON.stringify({ echo }));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const values = [`--from-literal=token=${TOKEN}`, '--from-literal=user=ana', `--from-literal=password=${PASSWORD}`];
  await fixture.kubectl('create', 'secret', 'generic', 'game', ...values);
});

afterAll(async () => {
  server.closeAllConnections();
  await new Promise((resolve) => server.close(resolve));
  await fixture.close();
});

const key = (name: string) => ({ name: 'game', key: name });

/** Each metric receives the echoed Secret and ends in a different way. */
function metrics(): Metric[] {
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const headers = [{ key: 'X-Token', valueFrom: { secretKeyRef: key('token') } }];
  const web = { web: { url: origin, headers, jsonPath: '{.echo}' } };
  const basicAuth = { username: key('user'), password: key('password') };
  return [
    { name: 'failing', provider: web, interval: '1s', count: 2, failureLimit: 1, successCondition: 'result == "no"' },
    { name: 'erroring', provider: web, interval: '1s', consecutiveErrorLimit: 1_000, successCondition: 'result > 1' },
    {
      name: 'rejected',
      provider: { prometheus: { address: origin, query: 'up', basicAuth } },
      consecutiveErrorLimit: 1_000,
    },
  ];
}

test('reveals Secret values only to the target server', async () => {
  const handle = await fixture.start('redacted', { metrics: metrics() });
  expect(await readResult(handle)).toMatchObject({ phase: 'Failed' });
  const run = await fixture.kubectl('get', 'hookrun', 'redacted', '-o', 'yaml');
  const events = await eventually('the events are recorded', () => fixture.kubectl('get', 'events', '-o', 'yaml'), {
    until: (text) => text.includes('hook run: Failed'),
  });
  const described = await fixture.temporal('workflow', 'describe', '-w', handle.workflowId);
  const history = extractHistoryText(await handle.fetchHistory());
  const outputs = [run, events, described, history, fixture.workerOutput.join('')];
  // Guard against a vacuous pass: the echo must be present in redacted form.
  expect(run).toContain('***');
  expect(history).toMatch(/failing does not satisfy .*; 2 failed measurements/);
  expect([received.some((text) => text.includes(TOKEN)), received.some((text) => text.includes('Basic '))]).toEqual([
    true,
    true,
  ]);
  for (const text of outputs) expect(SECRET_ENCODINGS.filter((form) => text.includes(form))).toEqual([]);
});
