/** Serves the calls as gRPC, and as REST with the paths and the errors that Agones has. */
import { type DescMessage, type MessageShape, toJsonString } from '@bufbuild/protobuf';
import { Code, ConnectError, createContextKey, createContextValues, type HandlerContext } from '@connectrpc/connect';
import { HOOK_REQUEST_HEADER } from '../../activities/hooks/http/hook-header.ts';
import {
  createGrpcHandler,
  type Handler,
  type Request,
  type Response,
  readBody,
  send,
  sendError,
} from '../agones-protocol/http.ts';
import { parseMessage } from '../agones-protocol/json.ts';
import { type Access, accessOf } from './access.ts';
import { toConnectError } from './errors.ts';
import { AllocationService } from './generated/allocation_pb.ts';
import { ClaimService } from './generated/claims_pb.ts';
import { Health, HealthCheckResponse_ServingStatus } from './generated/health_pb.ts';
import { refuseObjectFields } from './kubernetes-api/object.ts';
import { type AllocatorService, type Call, MAX_REQUEST_MS } from './service.ts';

const ID_HEADER = 'idempotency-key';
const ACCESS = createContextKey<Access>([]);

type Route = (body: string, call: Call) => Promise<string>;

const toRoute =
  <I extends DescMessage, O extends DescMessage>(
    { input, output }: { input: I; output: O },
    serve: (request: MessageShape<I>, call: Call) => Promise<MessageShape<O>>,
  ): Route =>
  async (body, call) =>
    toJsonString(output, await serve(parseMessage(input, body, refuseObjectFields), call), {
      alwaysEmitImplicit: true,
    });

const callOf = ({ requestHeader, signal, values }: HandlerContext): Call => ({
  access: values.get(ACCESS),
  idempotencyKey: decodeHeader(requestHeader.get(ID_HEADER) ?? undefined),
  signal,
});

/** Node reads a header as Latin-1. The same ID in the body of a `Release` call is UTF-8. */
const decodeHeader = (value: string | undefined): string | undefined =>
  value && Buffer.from(value, 'latin1').toString();

export const idempotencyKeyOf = ({ headers }: Request): string | undefined =>
  decodeHeader(headers[ID_HEADER]?.toString());

export function createHandler(service: AllocatorService, isServing: () => boolean): Handler {
  const allocate = service.allocate.bind(service);
  const release = service.release.bind(service);
  const routes = new Map([
    ['/gameserverallocation', toRoute(AllocationService.method.allocate, allocate)],
    ['/release', toRoute(ClaimService.method.release, release)],
  ]);
  const { SERVING, NOT_SERVING } = HealthCheckResponse_ServingStatus;
  const serve = createGrpcHandler({
    routes: (router) =>
      router
        .service(AllocationService, { allocate: (request, context) => allocate(request, callOf(context)) })
        .service(ClaimService, { release: (request, context) => release(request, callOf(context)) })
        .service(Health, { check: () => ({ status: isServing() ? SERVING : NOT_SERVING }) }),
    contextValues: (request) => createContextValues().set(ACCESS, accessOf(request)),
    fallback: (request, response) => void serveRest(routes, request, response),
  });
  return (request, response) => {
    // Without client certificates, whoever may write a hook could otherwise take every server.
    if (request.headers[HOOK_REQUEST_HEADER] !== undefined)
      return sendError(response, new ConnectError('Hooks may not call the allocator', Code.PermissionDenied));
    const timer = setTimeout(() => request.destroy(), 2 * MAX_REQUEST_MS);
    response.once('close', () => clearTimeout(timer));
    serve(request, response);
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
    const call = { access: accessOf(request), idempotencyKey: idempotencyKeyOf(request), signal: gone.signal };
    send(response, 200, await route(await readBody(request), call));
  } catch (error) {
    sendError(response, toConnectError(error));
  }
}
