/** Secret redaction and caching. */
import { describe, expect, it } from 'vitest';
import { ApiError } from '../../kubernetes/errors.ts';
import type { ObjectRef, ResourceType } from '../../kubernetes/resource-types.ts';
import { catchProviderError } from '../../test/support/fixtures/provider.ts';
import { SecretReader } from './secrets.ts';

const encode = (text: string) => Buffer.from(text).toString('base64');

function setUp(data: Record<string, string>) {
  const state = { reads: [] as string[], nowMs: 0, reason: undefined as ApiError['reason'] | undefined };
  const get = async (_type: ResourceType, { namespace, name }: ObjectRef) => {
    state.reads.push(`${namespace}/${name}`);
    if (state.reason !== undefined) throw new ApiError(state.reason, { reason: state.reason, sent: true });
    const entries = Object.entries(data).map(([key, value]) => [key, encode(value)]);
    return { metadata: { name }, data: Object.fromEntries(entries) };
  };
  return { state, reader: new SecretReader({ get: get as never }, () => state.nowMs) };
}

describe('masking', () => {
  const secret = 'p@ss "word" & more';
  const forms = [secret, encode(secret), encodeURIComponent(secret), JSON.stringify(secret).slice(1, -1)];
  it.each(forms)('redacts %s', async (form) => {
    const values = setUp({ key: secret }).reader.open('default');
    await values.read('f', { name: 's', key: 'key' });
    expect(values.redact(`before ${form} after ${form}`)).toBe('before *** after ***');
  });

  it('redacts longer values first and multi-line values by line, but not unread values', async () => {
    const values = setUp({ a: 'abcd', b: 'abcdefgh', c: 'line one\nline two', d: 'never read' }).reader.open('default');
    for (const key of ['a', 'b', 'c']) await values.read('f', { name: 's', key });
    expect(values.redact('abcdefgh abcd | line two | never read')).toBe('*** *** | *** | never read');
  });

  it('maskAll skips short values', async () => {
    const values = setUp({ port: '80', password: 'hunter2' }).reader.open('default');
    await values.maskAll('s');
    expect(values.redact('80 hunter2')).toBe('80 ***');
  });

  it('maskAll ignores a missing Secret', async () => {
    const { state, reader } = setUp({});
    state.reason = 'notFound';
    const values = reader.open('default');
    await values.maskAll('s');
    expect(values.redact('text')).toBe('text');
  });
});

describe('reading', () => {
  it('caches per namespace for 10 s', async () => {
    const data = { key: 'old' };
    const { state, reader } = setUp(data);
    const read = (namespace: string) => reader.open(namespace).read('f', { name: 's', key: 'key' });
    await Promise.all([read('a'), read('a'), read('b')]);
    expect(state.reads).toEqual(['a/s', 'b/s']);
    data.key = 'new';
    state.nowMs = 10_001;
    expect(await read('a')).toBe('new');
  });

  it('does not cache failures', async () => {
    const { state, reader } = setUp({ key: 'value' });
    state.reason = 'network';
    const read = () => reader.open('a').read('f', { name: 's', key: 'key' });
    expect(await catchProviderError(read())).toBe('f: Secret a/s could not be read: network');
    state.reason = undefined;
    expect(await read()).toBe('value');
  });
});
