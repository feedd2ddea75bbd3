import { expect, it } from 'vitest';
import { hotPatchConfigOf, validateHotPatch } from './config.ts';

const VALID = { container: 'game', paths: ['/game/rules'], signal: 'SIGHUP' };

const template = (value: object | string, spec = {}) => ({
  metadata: {
    annotations: {
      'holdfast.dev/hot-patch': typeof value === 'string' ? value : JSON.stringify({ ...VALID, ...value }),
    },
  },
  spec: { containers: [{ name: 'game', volumeMounts: [{ name: 'saves', mountPath: '/data/saves' }] }], ...spec },
});

it('ignores the order of paths and a trailing slash', () => {
  expect(hotPatchConfigOf(template({ paths: ['/game/rules2/', '/game/rules'] }))).toEqual({
    ...VALID,
    paths: ['/game/rules', '/game/rules2'],
  });
});

it.each([
  ['true', 'it must be a JSON object'],
  ['container: game', 'it is not JSON'],
  [{ path: '/game' }, '"path" is not one of'],
  [{ container: undefined }, 'container is required'],
  [{ container: 'server' }, 'container "server" is not in'],
  [{ paths: '/game' }, 'paths must be a list'],
  [{ paths: Array.from({ length: 17 }, (_, index) => `/p${index}`) }, '1 to 16'],
  ...['game', '/', '/a/../b', '/a//b', '/a/.', '/a b', '/a*', '/$(id)', '/a\n', 7].map((path): [object, string] => [
    { paths: [path] },
    'must be a normalized absolute path',
  ]),
  [{ paths: ['/game', '/game/rules'] }, 'paths[1] "/game/rules" overlaps /game'],
  [{ paths: ['/etc'] }, 'overlaps /etc/hosts'],
  [{ paths: ['/data'] }, 'contains the volume mount /data/saves'],
  [{ signal: undefined }, 'exactly one of signal and url'],
  [{ url: 'http://localhost/' }, 'exactly one of signal and url'],
  [{ signal: 'toString' }, 'signal must be one of SIGHUP, SIGUSR1, SIGUSR2'],
  ...[
    'https://localhost/',
    'http://localhost.invalid/',
    'http://localhost@other.invalid/',
    'http://localhost/$(A)',
  ].map((url): [object, string] => [{ signal: undefined, url }, 'url must be']),
])('rejects %j', (value, message) => {
  expect(validateHotPatch(template(value))).toContain(message);
  expect(hotPatchConfigOf(template(value))).toBeUndefined();
});

it.each([{ hostPID: true }, { shareProcessNamespace: false }])('needs a URL with %j', (spec) => {
  expect(validateHotPatch(template({}, spec))).toContain('use url');
  expect(validateHotPatch(template({ signal: undefined, url: 'http://[::1]:80/r?a=b' }, spec))).toBeUndefined();
});

it('does not quote text that is not JSON', () => {
  expect(validateHotPatch(template('{"url": s3cr3t}'))).not.toContain('s3cr3t');
});
