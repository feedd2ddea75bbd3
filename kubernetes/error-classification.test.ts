import { describe, expect, test } from 'vitest';
import { errorBeforeSending, errorFromResponse, errorFromSetup, errorFromTransport } from './error-classification.ts';
import { ApiError, isApiError, isOutcomeUnknown, isTransportError } from './errors.ts';

const status = (fields: object) => JSON.stringify({ kind: 'Status', ...fields });
const errorWithCode = (code: string) => Object.assign(new Error('socket'), { code });

describe('error responses', () => {
  test.each([
    ['404', 404, status({ reason: 'NotFound', message: 'pods "a" not found' }), 'notFound', false],
    ['409 for a stale resourceVersion', 409, status({ reason: 'Conflict' }), 'conflict', false],
    ['409 for an existing name', 409, status({ reason: 'AlreadyExists' }), 'alreadyExists', false],
    ['410 Gone', 410, status({ reason: 'Gone' }), 'gone', false],
    ['410 Expired', 410, status({ reason: 'Expired' }), 'expired', false],
    ['401 without a body', 401, '', 'unauthorized', false],
    ['403', 403, status({ reason: 'Forbidden' }), 'forbidden', false],
    ['422', 422, status({ reason: 'Invalid' }), 'invalid', false],
    ['429', 429, status({ reason: 'TooManyRequests' }), 'tooManyRequests', false],
    ['429 from a proxy, in HTML', 429, '<html>', 'tooManyRequests', false],
    ['400', 400, status({ reason: 'BadRequest' }), 'badRequest', false],
    ['415', 415, status({ reason: 'UnsupportedMediaType' }), 'other', false],
    ['500', 500, status({ reason: 'InternalError' }), 'unavailable', true],
    ['500 ServerTimeout', 500, status({ reason: 'ServerTimeout' }), 'timeout', true],
    ['502 from a proxy, in HTML', 502, '<html>', 'unavailable', true],
    ['503', 503, status({ reason: 'ServiceUnavailable' }), 'unavailable', true],
    ['504, after which etcd may still commit the write', 504, status({ reason: 'Timeout' }), 'timeout', true],
    ['408', 408, '', 'timeout', true],
  ] as const)('%s', (_title, code, body, wantReason, wantUnknown) => {
    const error = errorFromResponse(code, body);
    expect(error).toMatchObject({ reason: wantReason, status: code, sent: true });
    expect(isOutcomeUnknown(error)).toBe(wantUnknown);
    expect(isTransportError(error)).toBe(false);
  });

  test.each([
    ['the header', '3', {}, 3_000],
    ['the details when there is no header', undefined, { details: { retryAfterSeconds: 2 } }, 2_000],
    ['nothing', undefined, {}, undefined],
    ['a date, which is ignored', 'Wed, 21 Oct 2015 07:28:00 GMT', {}, undefined],
  ])('retry delay given %s', (_title, header, fields, want) => {
    expect(errorFromResponse(429, status(fields), header).retryAfterMs).toBe(want);
  });

  test('truncates the message and never includes the raw body', () => {
    expect(errorFromResponse(403, status({ message: 'x'.repeat(5_000) })).message).toHaveLength(512);
    expect(errorFromResponse(502, '<html>secret</html>').message).toBe('the server returned 502');
  });
});

describe('strips field values from the causes of a 422', () => {
  test.each([
    ['a quoted value', 'Invalid value: "s3\\"cret": must be lower case', 'Invalid value: must be lower case'],
    [
      'a structured value',
      'Invalid value: {"env":"s3cret: x"}: must be lower case',
      'Invalid value: must be lower case',
    ],
    ['a value without detail', 'Duplicate value: "s3cret"', 'Duplicate value'],
    ['a number without detail', 'Duplicate value: 53', 'Duplicate value'],
    [
      'an unsupported enum value',
      'Unsupported value: "s3cret": supported values: "a", "b"',
      'Unsupported value: supported values: "a", "b"',
    ],
    ['a CEL rule', 'Invalid value: "object": budgets are both zero', 'Invalid value: budgets are both zero'],
    ['a missing field', 'Required value', 'Required value'],
    ['a diff of a pod', 'Forbidden: may not change\ncore.PodSpec{Env: "s3cret"}', 'Forbidden: may not change'],
  ])('%s', (_title, message, want) => {
    const details = { kind: 'Pod', name: 'a', causes: [{ field: 'spec.x', message }] };
    const error = errorFromResponse(422, status({ reason: 'Invalid', message: `Pod "a": ${message}`, details }));
    expect(error.details?.causes).toEqual([{ field: 'spec.x', message: want }]);
    expect(error.message).toBe(`Pod a is invalid: spec.x: ${want}`);
  });
});

describe('transport errors', () => {
  test.each([
    ['the client timeout', errorWithCode('UND_ERR_ABORTED'), 'expired', 'timeout', true],
    ["the caller's signal", errorWithCode('UND_ERR_ABORTED'), 'aborted', 'aborted', true],
    ['a reset connection', errorWithCode('ECONNRESET'), undefined, 'network', true],
    ['a closed connection', errorWithCode('UND_ERR_SOCKET'), undefined, 'network', true],
    ['a headers timeout', errorWithCode('UND_ERR_HEADERS_TIMEOUT'), undefined, 'timeout', true],
    ['a refused connection', errorWithCode('ECONNREFUSED'), undefined, 'network', false],
    ['a connect timeout', errorWithCode('UND_ERR_CONNECT_TIMEOUT'), undefined, 'timeout', false],
    [
      'an expired certificate, which a running process retries',
      errorWithCode('CERT_HAS_EXPIRED'),
      undefined,
      'network',
      false,
    ],
    ['an unknown authority', errorWithCode('UNABLE_TO_GET_ISSUER_CERT_LOCALLY'), undefined, 'network', false],
    ['an unknown host', errorWithCode('ENOTFOUND'), undefined, 'network', false],
    ['a nested cause', new Error('outer', { cause: errorWithCode('ECONNREFUSED') }), undefined, 'network', false],
    ['a thrown non-error', 'text', undefined, 'network', true],
  ] as const)('%s', (_title, cause, ended, wantReason, wantUnknown) => {
    const error = errorFromTransport(cause, 'GET /x', ended);
    expect(error).toMatchObject({ reason: wantReason, status: undefined, sent: wantUnknown });
    expect(isTransportError(error)).toBe(wantUnknown);
    expect(isOutcomeUnknown(error)).toBe(wantUnknown);
  });

  test('an ApiError passes through unchanged', () => {
    const error = errorFromResponse(404, '');
    expect(errorFromTransport(error, 'GET /x', 'expired')).toBe(error);
  });

  test('an unsent request has a known outcome', () => {
    expect(isOutcomeUnknown(errorBeforeSending('late'))).toBe(false);
    expect(isOutcomeUnknown(errorFromSetup(new Error('no kubeconfig')))).toBe(false);
  });
});

test('an error that is not an ApiError has an unknown outcome', () => {
  expect(isOutcomeUnknown(new TypeError('bug'))).toBe(true);
  expect(isApiError(new TypeError('bug'))).toBe(false);
});

test('isApiError filters by reason', () => {
  const error = new ApiError('x', { reason: 'conflict', status: 409, sent: true });
  expect(isApiError(error, 'conflict', 'invalid')).toBe(true);
  expect(isApiError(error, 'notFound')).toBe(false);
  expect(isApiError(error)).toBe(true);
});
