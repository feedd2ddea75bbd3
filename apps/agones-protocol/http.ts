/** Serves gRPC, and reads and writes the bodies and errors of REST. */
import { Code, type ConnectError } from '@connectrpc/connect';
import { type ConnectNodeAdapterOptions, connectNodeAdapter } from '@connectrpc/connect-node';
import { invalid } from './refusals.ts';

/** For both versions of HTTP. */
export type Handler = ReturnType<typeof connectNodeAdapter>;
export type Request = Parameters<Handler>[0];
export type Response = Parameters<Handler>[1];

/** Four times the largest metadata. */
const MAX_REQUEST_BYTES = 65_536;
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
  [Code.OutOfRange]: 400,
  [Code.Unimplemented]: 501,
  [Code.Unavailable]: 503,
};

export function createGrpcHandler(
  options: Pick<ConnectNodeAdapterOptions, 'routes' | 'fallback' | 'contextValues'>,
): Handler {
  const serve = connectNodeAdapter({
    ...options,
    grpc: true,
    grpcWeb: false,
    connect: false,
    readMaxBytes: MAX_REQUEST_BYTES,
  });
  return (request, response) => {
    // Some clients say "no deadline" with one that would overflow a timer, which then fires at once.
    if (LONG_TIMEOUT.test(request.headers['grpc-timeout']?.toString() ?? '')) delete request.headers['grpc-timeout'];
    serve(request, response);
  };
}

export async function readBody(request: Request): Promise<string> {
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

export function sendError(response: Response, { code, rawMessage }: ConnectError): void {
  send(response, HTTP_STATUS[code] ?? 500, JSON.stringify({ code, message: rawMessage, details: [] }));
}

export function send(response: Response, status: number, json: string): void {
  response.statusCode = status;
  response.setHeader('content-type', 'application/json');
  response.end(json);
}
