/** The node agent against a fake kubelet. test/e2e/vm runs it against a real one. */
import { mkdtempSync, rmSync } from 'node:fs';
import { type ClientHttp2Session, connect } from 'node:http2';
import { createConnection } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { NodeReport } from '../../../core/compute-node/protocol.ts';
import { eventually } from '../../../test/support/eventually.ts';
import { useTestClock } from '../../../test/support/test-clock.ts';
import { DevicePlugin } from './device-plugin.ts';
import { call, serve } from './grpc.ts';
import { NodeAgent } from './node-agent.ts';
import { decodeField, encodeMessage } from './protobuf.ts';

useTestClock('ticking');

const EMPTY_FRAME = Buffer.alloc(5);

function startAgent() {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-plugin-'));
  const report: NodeReport = { protocol: 2, accelerator: 'tcg', numaNodes: [], disks: [] };
  const writeReport = vi.fn(async (_json: string) => {});
  const log = vi.fn();
  const plugin = new DevicePlugin(directory, [{ containerPath: '/dev/net/tun', hostPath: '/copies/tun' }]);
  const agent = new NodeAgent({ plugin, readReport: () => report, writeReport, log, intervalMs: 10 });
  const stopped = new AbortController();
  const running = agent.run(stopped.signal);
  onTestFinished(async () => {
    stopped.abort();
    await running;
    rmSync(directory, { recursive: true });
  });
  const logged = (text: string) => eventually(`"${text}" is logged`, () => log.mock.calls.join().includes(text));
  const ready = () => eventually('the agent is ready', () => agent.isReady);
  return { agent, directory, report, writeReport, logged, ready };
}

async function startKubelet(directory: string, rejection?: string) {
  let session: ClientHttp2Session | undefined;
  let endpoint = '';
  const respond = (request: Buffer) => {
    if (rejection) throw new Error(rejection);
    endpoint = join(directory, String(decodeField(request, 2)));
    session = connect('http://localhost', { createConnection: () => createConnection(endpoint) }).on('error', () => {});
    const watch = session.request({ ':method': 'POST', ':path': '/v1beta1.DevicePlugin/ListAndWatch' });
    watch
      .on('error', () => {})
      .end(EMPTY_FRAME)
      .resume();
    return encodeMessage();
  };
  const server = await serve(join(directory, 'kubelet.sock'), { '/v1beta1.Registration/Register': { respond } });
  const stop = () => {
    server.close();
    session?.destroy();
  };
  onTestFinished(stop);
  const callPlugin = (method: string, request: Buffer) =>
    call(endpoint, `/v1beta1.DevicePlugin/${method}`, request, AbortSignal.timeout(30_000));
  return { stop, callPlugin };
}

test('reports only once the kubelet has accepted the plugin', async () => {
  const { agent, directory, report, writeReport, logged, ready } = startAgent();
  await logged('ENOENT');
  const rejecting = await startKubelet(directory, 'unsupported version');
  await logged('unsupported version');
  expect(agent.isReady).toBe(false);
  expect(writeReport).not.toHaveBeenCalled();
  rejecting.stop();
  await startKubelet(directory);
  await ready();
  expect(writeReport.mock.calls).toEqual([[JSON.stringify(report)]]);
});

test('registers again after a kubelet restart, and does not repeat its report', async () => {
  const { agent, directory, writeReport, ready } = startAgent();
  const kubelet = await startKubelet(directory);
  await ready();
  kubelet.stop();
  await eventually('the agent is not ready', () => !agent.isReady);
  await startKubelet(directory);
  await ready();
  expect(writeReport).toHaveBeenCalledOnce();
});

test('retries a failed report, and reports a changed topology', async () => {
  const { agent, directory, report, writeReport, logged, ready } = startAgent();
  writeReport.mockRejectedValue(new Error('API server unavailable'));
  await startKubelet(directory);
  await logged('API server unavailable');
  expect(agent.isReady).toBe(false);
  writeReport.mockResolvedValue();
  await ready();
  report.numaNodes.push({ id: 0, cpus: [0], memoryMiB: 512 });
  await logged('"memoryMiB":512');
  expect(writeReport).toHaveBeenLastCalledWith(JSON.stringify(report));
});

test('allocates the devices to each container of a request', async () => {
  const { directory, ready } = startAgent();
  const kubelet = await startKubelet(directory);
  await ready();
  const request = encodeMessage([1, encodeMessage([1, '7'])], [1, encodeMessage([1, '8'])]);
  const container = encodeMessage([3, encodeMessage([1, '/dev/net/tun'], [2, '/copies/tun'], [3, 'rw'])]);
  expect(decodeField(await kubelet.callPlugin('Allocate', request), 1)).toEqual([container, container]);
});

test.each([
  ['PreStartContainer', 'unknown method'],
  ['Allocate', 'truncated'],
])('answers an invalid call of %s with an error', async (method, message) => {
  const { directory, ready } = startAgent();
  const kubelet = await startKubelet(directory);
  await ready();
  await expect(kubelet.callPlugin(method, Buffer.from([0x0a, 0x05]))).rejects.toThrow(message);
});
