/** Serves the calls as gRPC, and as REST with the paths and the errors that Agones has. */
import { type DescMessage, type MessageShape, toJsonString } from '@bufbuild/protobuf';
import { Code, ConnectError, type HandlerContext } from '@connectrpc/connect';
import { connectNodeAdapter } from '@connectrpc/connect-node';
import { HOOK_REQUEST_HEADER } from '../activities/hooks/http/hook-header.ts';
import { formatErrorLine } from '../core/errors.ts';
import { invalid, toConnectError } from './errors.ts';
import { AllocationService } from './generated/allocation_pb.ts';
import { ClaimService } from './generated/claims_pb.ts';
import { Health, HealthCheckResponse_ServingStatus } from './generated/health_pb.ts';
import { parseMessage } from './json.ts';
import { type AllocatorService, type Call, MAX_REQUEST_MS } from './service.ts';

/** For both versions of HTTP. */
export type Handler = ReturnType<typeof connectNodeAdapter>;
type Request = Parameters<Handler>[0];
type Response = Parameters<Handler>[1];

/** Four times the largest metadata. */
export const MAX_REQUEST_BYTES = 65_536;
const ID_HEADER = 'idempotency-key';
const LONG_TIMEOUT = /^(\d+[HM]|\d{3,}S)$/;

const HTTP_STATUS: Partial<Record<Code, number>> = {
  [Code.Canceled]: 499,
  [Code.InvalidArgument]: 400,
  [Code.DeadlineExceeded]: 504,
  [Code.NotFound]: 404,
  [Code.AlreadyExists]: 409,
  [Code.PermissionDenied]: 403,
  [Code.ResourceExhausted]: 429,
  [Code.FailedPrecondition]: 400,
  [Code.Aborted]: 409,
  [Code.Unimplemented]: 501,
  [Code.Unavailable]: 503,
};

type Route = (body: string, call: Call) => Promise<string>;

const toRoute =
  <I extends DescMessage, O extends DescMessage>(
    { input, output }: { input: I; output: O },
    serve: (request: MessageShape<I>, call: Call) => Promise<MessageShape<O>>,
  ): Route =>
  async (body, call) =>
    toJsonString(output, await serve(parseMessage(input, body), call), { alwaysEmitImplicit: true });

const callOf = ({ requestHeader, signal }: HandlerContext): Call => ({
  idempotencyKey: decodeHeader(requestHeader.get(ID_HEADER) ?? undefined),
  signal,
});

/** Node reads a header as Latin-1. The same ID in a release's body is UTF-8. */
const decodeHeader = (value: string | undefined): string | undefined =>
  value && Buffer.from(value, 'latin1').toString();

export function createHandler(service: AllocatorService, isServing: () => boolean): Handler {
  const allocate = service.allocate.bind(service);
  const release = service.release.bind(service);
  const routes = new Map([
    ['/gameserverallocation', toRoute(AllocationService.method.allocate, allocate)],
    ['/release', toRoute(ClaimService.method.release, release)],
  ]);
  const { SERVING, NOT_SERVING } = HealthCheckResponse_ServingStatus;
  const serve = connectNodeAdapter({
    ...{ grpc: true, grpcWeb: false, connect: false, readMaxBytes: MAX_REQUEST_BYTES },
    routes: (router) =>
      router
        .service(AllocationService, { allocate: (request, context) => allocate(request, callOf(context)) })
        .service(ClaimService, { release: (request, context) => release(request, callOf(context)) })
        .service(Health, { check: () => ({ status: isServing() ? SERVING : NOT_SERVING }) }),
    fallback: (request, response) => void serveRest(routes, request, response),
  });
  return (request, response) => {
    // Without client certificates, whoever may write a hook could otherwise take every server.
    if (request.headers[HOOK_REQUEST_HEADER] !== undefined)
      return sendError(response, new ConnectError('Hooks may not call the allocator', Code.PermissionDenied));
    const timer = setTimeout(() => request.destroy(), 2 * MAX_REQUEST_MS);
    response.once('close', () => clearTimeout(timer));
    // Some clients say "no deadline" with one that would overflow a timer, which then fires at once.
    if (LONG_TIMEOUT.test(request.headers['grpc-timeout']?.toString() ?? '')) delete request.headers['grpc-timeout'];
    try {
      serve(request, response);
    } catch (error) {
      // Connect throws if the host is missing, or does not fit into a URL.
      sendError(response, invalid('The request', formatErrorLine(error)));
    }
  };
}

async function serveRest(routes: ReadonlyMap<string, Route>, request: Request, response: Response): Promise<void> {
  const gone = new AbortController();
  response.once('close', () => gone.abort());
  try {
    const route = routes.get(request.url?.split('?', 1)[0] ?? '');
    const usage = `POST to ${[...routes.keys()].join(' or ')}`;
    if (route === undefined) throw new ConnectError(`There is no such path. ${usage}`, Code.NotFound);
    if (request.method !== 'POST') throw new ConnectError(`The method is wrong. ${usage}`, Code.Unimplemented);
    const idempotencyKey = decodeHeader(request.headers[ID_HEADER]?.toString());
    send(response, 200, await route(await readBody(request), { idempotencyKey, signal: gone.signal }));
  } catch (error) {
    sendError(response, toConnectError(error));
  }
}

async function readBody(request: Request): Promise<string> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of request.iterator({ destroyOnReturn: false })) {
    size += chunk.length;
    if (size > MAX_REQUEST_BYTES) break;
    chunks.push(chunk);
  }
  if (size <= MAX_REQUEST_BYTES) return Buffer.concat(chunks).toString();
  // A client may not read the answer until it has sent the rest.
  request.resume();
  throw invalid('The body', `may have at most ${MAX_REQUEST_BYTES} bytes`);
}

function sendError(response: Response, { code, rawMessage }: ConnectError): void {
  send(response, HTTP_STATUS[code] ?? 500, JSON.stringify({ code, message: rawMessage, details: [] }));
}

function send(response: Response, status: number, json: string): void {
  response.statusCode = status;
  response.setHeader('content-type', 'application/json');
  response.end(json);
}
