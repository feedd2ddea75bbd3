import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import type { UserFacingError } from '../core/errors.ts';
import { type Flags, readConfig, SETTINGS } from './config.ts';

test('listens on all addresses and derives the identity from the process by default', () => {
  const { listen, identity, writes, logLevel } = readConfig({}, {});
  expect(listen).toEqual({ host: '0.0.0.0', port: 10_251 });
  expect(identity).toMatch(new RegExp(`-${process.pid}$`));
  expect(writes).toEqual({ qps: 500, burst: 1_000 });
  expect(logLevel).toBe('info');
});

test('prefers a flag to an environment variable, and a variable to the default', () => {
  const env = { HOLDFAST_WRITE_QPS: '7', HOLDFAST_WRITE_BURST: '9', POD_NAME: 'holdfast-0' };
  const { writes, identity } = readConfig({ 'write-qps': '8' }, env);
  expect(writes).toEqual({ qps: 8, burst: 9 });
  expect(identity).toBe('holdfast-0');
});

test('enables a boolean setting by flag or by environment variable', () => {
  expect(readConfig({ 'register-search-attributes': true }, {}).registerSearchAttributes).toBe(true);
  expect(readConfig({}, { HOLDFAST_REGISTER_SEARCH_ATTRIBUTES: 'true' }).registerSearchAttributes).toBe(true);
  expect(readConfig({}, {}).registerSearchAttributes).toBe(false);
});

test('enters outage mode after 30 s by default', () => {
  expect(readConfig({}, {}).outageAfterMs).toBe(30_000);
  expect(readConfig({ 'outage-after-seconds': '5' }, {}).outageAfterMs).toBe(5_000);
  expect(() => readConfig({ 'outage-after-seconds': '4' }, {})).toThrow(
    '--outage-after-seconds is "4": must be between',
  );
});

test('exports full metrics by default', () => {
  expect(readConfig({}, {}).metricsMode).toBe('full');
  expect(readConfig({ 'metrics-mode': 'small' }, {}).metricsMode).toBe('small');
  expect(() => readConfig({ 'metrics-mode': 'tiny' }, {})).toThrow('--metrics-mode is "tiny": must be full or small');
});

test('refuses a Lease that is shorter than the default', () => {
  expect(() => readConfig({ 'lease-seconds': '9' }, {})).toThrow('--lease-seconds is "9": must be between 10 and 120');
});

test('serves all namespaces unless some are listed', () => {
  expect(readConfig({}, {}).namespaces).toBeUndefined();
  expect(readConfig({}, { HOLDFAST_NAMESPACES: 'a, b,a' }).namespaces).toEqual(['a', 'b']);
  expect(() => readConfig({ namespaces: 'a,team-*' }, {})).toThrow('team-* is not a namespace name');
  expect(() => readConfig({ namespaces: 'a', deployments: 'replace' }, {})).toThrow('use opt-in');
});

describe('addresses', () => {
  const cases: [string, { host: string; port: number }][] = [
    ['127.0.0.1:0', { host: '127.0.0.1', port: 0 }],
    [':9090', { host: '', port: 9_090 }],
    ['[::1]:9090', { host: '::1', port: 9_090 }],
  ];
  test.each(cases)('--listen %s', (text, want) => {
    expect(readConfig({ listen: text }, {}).listen).toEqual(want);
  });
});

describe('hook access rules', () => {
  test('deny link-local addresses and allow only pods by default', () => {
    const { addresses, kinds } = readConfig({}, {}).hooks;
    expect(addresses.allow).toEqual([]);
    expect(addresses.deny).toContain('169.254.0.0/16');
    expect(kinds).toEqual([]);
  });

  test("are the chart's by default, so hooks run no Job", () => {
    const { hooks } = parse(readFileSync(new URL('../deploy/chart/values.yaml', import.meta.url), 'utf8'));
    const flags = Object.entries(hooks).map(([name, value]) => [
      `hook-${name.replace(/[A-Z]/g, '-$&').toLowerCase()}`,
      String(value),
    ]);
    const defaults = readConfig({}, {}).hooks;
    expect(defaults).toEqual(readConfig(Object.fromEntries(flags), {}).hooks);
    expect(defaults.providerPolicy).toEqual({
      providers: ['web', 'prometheus', 'kubernetes', 'rcon'],
      execHooks: false,
      jobServiceAccounts: ['default'],
    });
  });

  test('accept comma-separated and empty lists', () => {
    const flags = {
      'hook-deny': '',
      'hook-allow': '10.0.0.0/8, ::1',
      'hook-kinds': 'deployments.v1.apps=Deployment,pods.v1=Pod',
    };
    const { addresses, kinds } = readConfig(flags, {}).hooks;
    expect(addresses).toEqual({ deny: [], allow: ['10.0.0.0/8', '::1'] });
    expect(kinds).toEqual([
      { group: 'apps', version: 'v1', plural: 'deployments', kind: 'Deployment', namespaced: true },
      { group: '', version: 'v1', plural: 'pods', kind: 'Pod', namespaced: true },
    ]);
  });
});

describe('an invalid value is reported with its flag or variable and the reason', () => {
  const cases: [Flags, Record<string, string>, RegExp][] = [
    [{ listen: 'nowhere' }, {}, /^--listen is "nowhere": must be host:port$/],
    [{ listen: 'h:70000' }, {}, /^--listen is "h:70000": must have a port below 65536$/],
    [{ 'admission-plugins': 'pods' }, {}, /^--admission-plugins is "pods": pods is not one of pod-removal, /],
    [{ 'busybox-image': '' }, {}, /^--busybox-image is "": must be an image reference$/],
    [{ 'write-qps': 'many' }, {}, /^--write-qps is "many": must be a whole number$/],
    [{ 'write-qps': '1.5' }, {}, /^--write-qps is "1.5": must be a whole number$/],
    [{}, { HOLDFAST_MOVE_SLOTS: '0' }, /^HOLDFAST_MOVE_SLOTS is "0": must be between 1 and 10000$/],
    [{}, { HOLDFAST_LOG_LEVEL: 'loud' }, /^HOLDFAST_LOG_LEVEL is "loud": must be one of trace, debug, /],
    [{}, { HOLDFAST_REGISTER_SEARCH_ATTRIBUTES: 'si' }, /must be true or false$/],
    [
      { 'hook-deny': '10.0.0.0/8,10.0.0.0/33' },
      {},
      /^--hook-deny is ".*": 10.0.0.0\/33 is not a valid network \(example: 10.0.0.0\/8\)$/,
    ],
    [{}, { HOLDFAST_HOOK_ALLOW: 'localhost' }, /^HOLDFAST_HOOK_ALLOW is "localhost": localhost is not a valid network/],
    [
      { 'hook-kinds': 'Deployment' },
      {},
      /Deployment is not an accepted kind \(example: deployments.v1.apps=Deployment\)$/,
    ],
    [{ 'hook-deny-endpoints': 'temporal-ui' }, {}, /temporal-ui is not host:port, \*:port or temporal$/],
    [{ 'hook-providers': 'web,exec' }, {}, /exec is not one of .*--exec-hooks/],
    [{ 'hook-job-service-accounts': 'a/b/c' }, {}, /a\/b\/c is not name or namespace\/name$/],
    [{ 'hook-dialect': 'bcs' }, {}, /^--hook-dialect is "bcs": must be Holdfast or BCS$/],
    [{ 'hook-kinds': 'secrets.v1=Secret' }, {}, /secrets.v1=Secret is not an accepted kind/],
  ];
  test.each(cases)('%j %j', (flags, env, want) => {
    const read = () => readConfig(flags, env);
    expect(read).toThrow(want);
    try {
      read();
    } catch (error) {
      expect((error as UserFacingError).exitCode).toBe(2);
    }
  });
});

test('every setting has its own flag and environment variable', () => {
  expect(new Set(SETTINGS.map(({ flag }) => flag)).size).toBe(SETTINGS.length);
  expect(SETTINGS.every(({ env }) => /^HOLDFAST_[A-Z_]+$/.test(env))).toBe(true);
});
