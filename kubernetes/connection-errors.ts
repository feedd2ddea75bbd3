/** Classifies and describes Node's DNS and TLS connection errors. */

/** The client rejected the server's certificate, so no request was sent. */
const SERVER_CERT_REJECTED: ReadonlySet<string> = new Set([
  'CERT_CHAIN_TOO_LONG',
  'CERT_HAS_EXPIRED',
  'CERT_NOT_YET_VALID',
  'CERT_REJECTED',
  'CERT_REVOKED',
  'CERT_SIGNATURE_FAILURE',
  'CERT_UNTRUSTED',
  'CRL_HAS_EXPIRED',
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'ERR_TLS_CERT_ALTNAME_INVALID',
  'HOSTNAME_MISMATCH',
  'INVALID_CA',
  'INVALID_PURPOSE',
  'PATH_LENGTH_EXCEEDED',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_CRL',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
]);

/** The server rejected the client certificate. This alert can arrive after a request was sent. */
const CLIENT_CERT_REJECTED = /^ERR_SSL_.*(?:ALERT_.*CERTIFICATE|ALERT_UNKNOWN_CA|ALERT_ACCESS_DENIED)/;
const NO_TLS = /^ERR_SSL_(?:WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG|RECORD_LAYER_FAILURE|HTTP_REQUEST)$/;

/** Returns the first `code` in the error's cause chain. */
export function errorCode(error: unknown): string | undefined {
  if (typeof error !== 'object' || error === null) return undefined;
  if ('code' in error && typeof error.code === 'string') return error.code;
  return 'cause' in error ? errorCode(error.cause) : undefined;
}

/** If true, the request was never sent. */
export const isServerCertRejected = (code: string): boolean => SERVER_CERT_REJECTED.has(code);

/** Returns true for TLS failures that persist until a certificate, the configuration or the clock is fixed. */
export function isPermanentTlsError(error: unknown): boolean {
  const code = errorCode(error);
  return code !== undefined && (SERVER_CERT_REJECTED.has(code) || CLIENT_CERT_REJECTED.test(code) || NO_TLS.test(code));
}

/** Returns a short message that includes the searchable error code. */
export function describeConnectionError(error: unknown): string {
  const code = errorCode(error);
  const message = messageOf(error).slice(0, 120);
  if (code === undefined) return message;
  const description = NO_TLS.test(code) ? 'the server does not speak TLS' : describeCode(code, error);
  return description === undefined ? code : `${description} (${code})`;
}

function describeCode(code: string, error: unknown): string | undefined {
  const name = hostnameOf(error);
  if (code === 'ECONNREFUSED') return 'the connection is refused';
  if (code === 'EHOSTUNREACH' || code === 'ENETUNREACH') return 'there is no route to the host';
  if (code === 'ETIMEDOUT') return 'no response';
  if (code === 'ENOTFOUND') return `there is no host ${name}`;
  if (code === 'EAI_AGAIN') return `the host ${name} cannot be looked up now`;
  if (CLIENT_CERT_REJECTED.test(code)) return 'the server rejected the client certificate';
  return SERVER_CERT_REJECTED.has(code)
    ? `certificate not accepted: ${getCauseMessage(error).slice(0, 200)}`
    : undefined;
}

const messageOf = (error: unknown): string => (error instanceof Error ? error.message : 'unknown error');

/** Returns the message of the error in the cause chain that has the code. */
function getCauseMessage(error: unknown): string {
  const isOuter = error instanceof Error && !('code' in error) && error.cause !== undefined;
  return isOuter ? getCauseMessage(error.cause) : messageOf(error);
}

function hostnameOf(error: unknown): string {
  if (typeof error !== 'object' || error === null) return '';
  if ('hostname' in error) return String(error.hostname);
  return 'cause' in error ? hostnameOf(error.cause) : '';
}
