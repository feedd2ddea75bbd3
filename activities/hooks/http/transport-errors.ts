/** Short messages for hook transport errors. They never include request or response content. */
import { errors } from 'undici';
import { ExchangeError } from './exchange.ts';
import { AddressDenied } from './guard.ts';

const MESSAGE_BY_CODE: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'the connection is refused',
  ECONNRESET: 'the connection was closed before the response was complete',
  EPIPE: 'the connection was closed before the response was complete',
  UND_ERR_SOCKET: 'the connection was closed before the response was complete',
  UND_ERR_RES_CONTENT_LENGTH_MISMATCH: 'the response does not match its Content-Length',
  UND_ERR_CONNECT_TIMEOUT: 'the connection timed out',
  ETIMEDOUT: 'the connection timed out',
  EHOSTUNREACH: 'the host cannot be reached',
  ENETUNREACH: 'the network cannot be reached',
  ENOTFOUND: 'the host name is not known',
  EAI_AGAIN: 'the host name could not be looked up',
  UND_ERR_INVALID_ARG: 'a header cannot be sent',
  UND_ERR_HEADERS_OVERFLOW: 'the response headers are too large',
  CERT_HAS_EXPIRED: 'the certificate has expired',
  ERR_TLS_CERT_ALTNAME_INVALID: 'the certificate is for another host',
};

/** An unknown error is described by its code only. */
export function describeTransportError(error: unknown): string {
  if (error instanceof ExchangeError || error instanceof AddressDenied) return error.message;
  if (error instanceof errors.HTTPParserError) return 'the response is not HTTP';
  const code = findErrorCode(error);
  if (code === undefined) return 'the request failed';
  if (code.startsWith('HPE_')) return 'the response is not HTTP';
  if (Object.hasOwn(MESSAGE_BY_CODE, code)) return MESSAGE_BY_CODE[code] as string;
  if (/CERT|SIGNATURE|ISSUER/.test(code)) return `the certificate is not trusted (${code})`;
  return `the request failed (${code})`;
}

function findErrorCode(error: unknown): string | undefined {
  if (typeof error !== 'object' || error === null) return undefined;
  if ('code' in error && typeof error.code === 'string') return error.code;
  return 'cause' in error ? findErrorCode(error.cause) : undefined;
}
