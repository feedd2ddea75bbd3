/** The HTTPS server that the API server calls. Each plugin is served at `POST /<name>`. */
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { createSecureContext, type Server } from 'node:tls';
import { z } from 'zod';
import { HOOK_REFUSAL, isHookRequest } from '../../activities/hooks/http/hook-header.ts';
import type { Logger } from '../../activities/ports.ts';
import { DOCTOR_PROBE, GAME_PROBE } from '../../core/admission/doctor-probe.ts';
import { formatErrorLine, UserFacingError } from '../../core/errors.ts';
import type { AdmissionConfig } from './config.ts';
import {
  type AdmissionPlugin,
  type AdmissionRequest,
  type AdmissionResponse,
  admissionRequestSchema,
  isDoctorProbe,
  isEviction,
} from './plugin.ts';
import { runWithTimeout } from './timeout.ts';

export interface AdmissionServerOptions extends ReviewOptions, Pick<AdmissionConfig, 'listen' | 'certDir'> {
  plugins: ReadonlyMap<string, AdmissionPlugin>;
  certificatePollMs: number;
  /** How long `stop` keeps serving. */
  shutdownDelayMs: number;
}

export interface AdmissionServer {
  port: number;
  stop(): Promise<void>;
}

/** A review holds up to two objects, and the API server limits each to 3 MiB. */
export const MAX_BODY_BYTES = 7 * 1024 * 1024;

const TIMEOUTS = {
  handshakeTimeout: 10_000,
  requestTimeout: 10_000,
  connectionsCheckingInterval: 5_000,
};

const reviewSchema = z.object({ apiVersion: z.literal('admission.k8s.io/v1'), request: admissionRequestSchema });

/** @throws UserFacingError if the certificate cannot be loaded or the address cannot be bound. */
export async function startAdmissionServer(options: AdmissionServerOptions): Promise<AdmissionServer> {
  const { listen, certDir, log } = options;
  const server = createServer({ ...TIMEOUTS, ...(await readKeyPair(certDir)) }, async (request, response) => {
    const { status, body } = await handle(request, options).catch((error) => reject(400, formatErrorLine(error)));
    // An idle connection breaks unnoticed if it leads through a node that a drain has removed. The API server does not
    // repeat the call that finds this out, so the drain would fail.
    response.writeHead(status, { 'content-type': 'application/json', connection: 'close' }).end(JSON.stringify(body));
  });
  try {
    await once(server.listen(listen.port, listen.host || undefined), 'listening');
  } catch (cause) {
    const message = `Cannot listen on ${listen.host}:${listen.port} (--admission-listen): ${formatErrorLine(cause)}`;
    throw new UserFacingError(message, { cause });
  }
  reloadKeyPair(server, certDir, options.certificatePollMs, log);
  return {
    port: (server.address() as AddressInfo).port,
    async stop() {
      await delay(options.shutdownDelayMs);
      const timer = setTimeout(
        () => server.closeAllConnections(),
        Math.max(...[...options.plugins.keys()].map(options.timeoutMsOf)),
      );
      await once(server.close(), 'close');
      clearTimeout(timer);
    },
  };
}

interface Reply {
  status: number;
  body: object;
}

const reject = (status: number, message: string): Reply => ({ status, body: { message } });

/** @throws if the body is incomplete or is not JSON. */
async function handle(request: IncomingMessage, options: AdmissionServerOptions): Promise<Reply> {
  if (isHookRequest(request)) return reject(403, HOOK_REFUSAL);
  const name = request.url?.split('?', 1)[0]?.slice(1) ?? '';
  const plugin = options.plugins.get(name);
  if (plugin === undefined) return reject(404, 'this plugin is not in --admission-plugins');
  if (request.method !== 'POST') return reject(405, 'the method must be POST');
  const parsed = reviewSchema.safeParse(await json(limitSize(request)));
  if (!parsed.success) return reject(400, z.prettifyError(parsed.error));
  return { status: 200, body: await review(name, plugin, parsed.data.request, options) };
}

async function* limitSize(request: IncomingMessage): AsyncGenerator<Buffer> {
  let size = 0;
  for await (const chunk of request.iterator({ destroyOnReturn: false })) {
    size += chunk.length;
    if (size > MAX_BODY_BYTES) throw new Error(`the body is larger than ${MAX_BODY_BYTES} bytes`);
    yield chunk;
  }
}

interface ReviewOptions {
  timeoutMsOf(plugin: string): number;
  log: Logger;
  isProbedGameSilent?(request: AdmissionRequest): Promise<boolean>;
  onResult(plugin: string, result: 'allowed' | 'refused' | 'error'): void;
}

/** Runs a plugin within its time limit, and builds the AdmissionReview response. What it cannot decide is refused. */
async function review(
  name: string,
  plugin: AdmissionPlugin,
  request: AdmissionRequest,
  { timeoutMsOf, log, onResult, isProbedGameSilent }: ReviewOptions,
): Promise<object> {
  if (isDoctorProbe(request)) {
    const { code, reason } = (await isProbedGameSilent?.(request)) ? GAME_PROBE : DOCTOR_PROBE;
    return buildReview(request, { allowed: false, message: 'The admission server has answered.' }, { code, reason });
  }
  try {
    const response = await runWithTimeout((signal) => plugin(request, signal), timeoutMsOf(name));
    if (response.allowed) onResult(name, 'allowed');
    else onResult(name, response.isError ? 'error' : 'refused');
    return buildReview(request, response);
  } catch (error) {
    const problem = formatErrorLine(error);
    onResult(name, 'error');
    log.warn({ plugin: name, namespace: request.namespace, problem }, 'admission plugin failed');
    const message = `Holdfast could not check this request (${problem}). Repeat it.`;
    return buildReview(request, { allowed: false, message });
  }
}

/** `kubectl drain` retries an eviction after 429, and gives up after any other error. */
const refusalOf = (request: AdmissionRequest): { code: number; reason: string } =>
  isEviction(request) ? { code: 429, reason: 'TooManyRequests' } : { code: 403, reason: 'Forbidden' };

function buildReview(request: AdmissionRequest, response: AdmissionResponse, refusal = refusalOf(request)): object {
  const details = response.allowed
    ? { warnings: response.warning === undefined ? [] : [response.warning] }
    : { status: { ...refusal, message: response.message } };
  return {
    apiVersion: 'admission.k8s.io/v1',
    kind: 'AdmissionReview',
    response: { uid: request.uid, allowed: response.allowed, ...details },
  };
}

interface KeyPair {
  cert: string;
  key: string;
}

/** @throws UserFacingError if a file is missing or invalid, or if the two do not match. */
async function readKeyPair(dir: string): Promise<KeyPair> {
  try {
    const cert = await readFile(join(dir, 'tls.crt'), 'utf8');
    const key = await readFile(join(dir, 'tls.key'), 'utf8');
    if (cert === '' || key === '') throw new Error('a file is empty');
    createSecureContext({ cert, key });
    return { cert, key };
  } catch (cause) {
    const message = `Cannot load tls.crt and tls.key from ${dir} (--admission-cert-dir): ${formatErrorLine(cause)}`;
    throw new UserFacingError(message, { cause });
  }
}

/** Polls until the server closes. The kubelet updates a Secret volume by swapping a symlink, which file watches miss. */
function reloadKeyPair(server: Server, dir: string, intervalMs: number, log: Logger): void {
  let loaded: string | undefined;
  const timer = setInterval(async () => {
    try {
      const pair = await readKeyPair(dir);
      if (pair.cert !== loaded) server.setSecureContext(pair);
      loaded = pair.cert;
    } catch (error) {
      log.warn({ problem: formatErrorLine(error) }, 'keeping the previous admission certificate');
    }
  }, intervalMs);
  server.once('close', () => clearInterval(timer));
}
