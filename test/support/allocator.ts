/** An allocator in the test's process, and clients that share no code with it. */

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client, credentials, Metadata } from '@grpc/grpc-js';
import protobuf from 'protobufjs';
import { Agent, fetch } from 'undici';
import { readAllocatorConfig } from '../../apps/allocator/config.ts';
import { startAllocator } from '../../apps/allocator/process.ts';
import type { KubernetesClient } from '../../kubernetes/client.ts';
import { readMetrics } from '../../tools/devstack/metrics.ts';
import type { Devstack } from '../../tools/devstack/stack.ts';
import { createLog } from '../../workers/log.ts';
import { Shutdown } from '../../workers/shutdown.ts';
import { type Certificate, makeCertificate } from './certificates.ts';
import { eventually } from './eventually.ts';

/** Written apart from apps/allocator/proto, so that a wrong number there fails a test. */
const { root } = protobuf.parse(`
  syntax = "proto3";
  message Wrapped { int64 value = 1; }
  message Meta { map<string, string> labels = 1; map<string, string> annotations = 2; }
  message Pair { string type = 1; string address = 2; }
  message Port { string name = 1; int32 port = 2; }
  message Expression { string key = 1; int32 operator = 2; repeated string values = 3; }
  message Room { string containsValue = 1; int64 minAvailable = 2; int64 maxAvailable = 3; }
  message Text { string value = 1; }
  message Range { int64 minCount = 1; int64 maxCount = 2; int64 minAvailable = 3; int64 maxAvailable = 4; }
  message Step { Text action = 1; Wrapped amount = 2; Wrapped capacity = 3; }
  message Counter { Wrapped count = 1; Wrapped capacity = 2; }
  message Selector {
    map<string, string> matchLabels = 1; int32 state = 2; map<string, Range> counters = 4;
    map<string, Room> lists = 5; repeated Expression matchExpressions = 6;
  }
  message List { repeated string values = 1; Wrapped capacity = 2; }
  message Allocate {
    string namespace = 1; Selector required = 3; repeated Selector preferred = 4; Meta metaPatch = 6; Meta metadata = 7;
    repeated Selector selectors = 8; map<string, Step> counters = 10; map<string, List> lists = 11; string unknown = 99;
  }
  message AllocateReply {
    string name = 2; repeated Port ports = 3; string address = 4; string node = 5; string source = 6; Meta metadata = 7;
    repeated Pair addresses = 8; map<string, Counter> counters = 9; map<string, List> lists = 10;
  }
  message Release { string namespace = 1; string id = 2; }
  message ReleaseReply { repeated string names = 1; }
  message Check {}
  message CheckReply { int32 status = 1; }
`);

const SERVICES = {
  Allocate: 'allocation.AllocationService',
  Release: 'holdfast.allocation.ClaimService',
  Check: 'grpc.health.v1.Health',
};

export const AUTHORITY = makeCertificate({ name: 'allocator-ca' });
export const MATCHMAKER = makeCertificate({ name: 'matchmaker', issuer: AUTHORITY });

/** `identity` is null for a client without a certificate, and 'plaintext' for one without TLS. */
export function connectTo(port: number, identity: Certificate | null | 'plaintext' = MATCHMAKER, allowH2 = false) {
  const isPlain = identity === 'plaintext';
  const { cert, key } = isPlain ? {} : (identity ?? {});
  const toBuffer = (pem?: string) => (pem === undefined ? null : Buffer.from(pem));
  const channel = isPlain
    ? credentials.createInsecure()
    : credentials.createSsl(toBuffer(AUTHORITY.cert), toBuffer(key), toBuffer(cert));
  const client = new Client(`localhost:${port}`, channel, {
    'grpc.use_local_subchannel_pool': 1,
    'grpc.enable_http_proxy': 0,
  });
  const dispatcher = new Agent({ allowH2, connect: { ca: AUTHORITY.cert, cert, key } });
  return {
    /** Resolves with the reply, or with the error's code and message. */
    grpc: (method: keyof typeof SERVICES, request: object, id?: string, deadline?: number) =>
      // biome-ignore lint/suspicious/noExplicitAny: a test reads the fields that it expects
      new Promise<any>((resolve) => {
        const [input, output] = [root.lookupType(method), root.lookupType(`${method}Reply`)];
        client.makeUnaryRequest(
          `/${SERVICES[method]}/${method}`,
          (value: object) => Buffer.from(input.encode(input.fromObject(value)).finish()),
          (bytes) => output.toObject(output.decode(bytes), { longs: Number, arrays: true }),
          request,
          Metadata.fromHttp2Headers(id === undefined ? {} : { 'idempotency-key': id }),
          { deadline },
          (error, reply) => resolve(error ? { code: error.code, message: error.details } : reply),
        );
      }),
    /** Resolves with the status and the fields of the body. */
    // biome-ignore lint/suspicious/noExplicitAny: a test reads the fields that it expects
    async post(path: string, body: object | string, headers: Record<string, string> = {}): Promise<any> {
      const text = typeof body === 'string' ? body : JSON.stringify(body);
      const url = `${isPlain ? 'http' : 'https'}://127.0.0.1:${port}${path}`;
      const response = await fetch(url, { method: 'POST', body: text, headers, dispatcher });
      return { status: response.status, ...((await response.json()) as object) };
    },
    async [Symbol.asyncDispose]() {
      client.close();
      await dispatcher.destroy();
    },
  };
}

/** Writes the files for `--cert-dir`. Returns the directory for `--client-ca-dir`. */
export function writeCertificates(dir: string): string {
  const clientsDir = join(dir, 'clients');
  const server = makeCertificate({ name: 'allocator', issuer: AUTHORITY });
  mkdirSync(clientsDir);
  writeFileSync(join(dir, 'tls.crt'), server.cert);
  writeFileSync(join(dir, 'tls.key'), server.key);
  writeFileSync(join(clientsDir, 'ca.crt'), AUTHORITY.cert);
  return clientsDir;
}

/** Resolves once it is ready. `flags` are those of `holdfast allocator`, without their dashes. */
export async function runAllocator(client: KubernetesClient, flags: Record<string, string>) {
  const dir = mkdtempSync(join(tmpdir(), 'holdfast-allocator-'));
  const clientsDir = writeCertificates(dir);
  const addresses = { 'allocator-listen': '127.0.0.1:0', listen: '127.0.0.1:0' };
  const config = readAllocatorConfig({ ...addresses, 'cert-dir': dir, 'client-ca-dir': clientsDir, ...flags }, {});
  const shutdown = new Shutdown();
  shutdown.add(() => rmSync(dir, { recursive: true }));
  const log = createLog('silent', {});
  const { port, apiPort, healthUrl } = await startAllocator(config, {
    client,
    nowMs: Date.now,
    log,
    shutdown,
    shutdownDelayMs: 0,
    certificatePollMs: 50,
  });
  await eventually('the allocator is ready', async () => (await fetch(`${healthUrl}/readyz`)).ok);
  const connection = connectTo(port, flags.tls === 'false' ? 'plaintext' : MATCHMAKER);
  shutdown.add(() => connection[Symbol.asyncDispose]());
  return {
    ...connection,
    port,
    apiPort,
    clientsDir,
    allocate: (request: object = {}, id?: string) =>
      connection.post('/gameserverallocation', request, id === undefined ? {} : { 'Idempotency-Key': id }),
    release: (id: string) => connection.post('/release', { id }),
    metrics: (stack: Devstack) => readMetrics(stack, healthUrl),
    [Symbol.asyncDispose]: () => shutdown.run(),
  };
}

export type TestAllocator = Awaited<ReturnType<typeof runAllocator>>;
