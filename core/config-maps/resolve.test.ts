import { describe, expect, it } from 'vitest';
import type { ConfigSource, ConfigStatus } from '../../crds/config.ts';
import { aWorkload, templateOf } from '../../test/support/fixtures/pods.ts';
import { getsOwnCopies, snapshotName } from './copies.ts';
import { type Reading, resolveConfig } from './resolve.ts';
import { isConfigUnread, revisionTemplateOf, withContents } from './template.ts';

const plain = templateOf('game:1');
const volumes = [{ name: 'rules', configMap: { name: 'rules', items: [{ key: 'mode', path: 'mode' }] } }];
const template = { ...plain, spec: { ...plain.spec, volumes } };
const RULES: ConfigSource = { configMap: 'rules' };
const content = (hash: string, bytes = 10) => ({ hash, bytes, keys: ['mode'] });

function resolve(spec: object, live: Reading, config?: ConfigStatus): ConfigStatus {
  const workload = { ...aWorkload({ template, config: [RULES], ...spec }), status: { config } };
  const readings = new Map<string, Reading>([
    ['rules', live],
    [snapshotName('old'), content('old')],
  ]);
  return resolveConfig(workload, { readings, recordedHashes: new Set(['old']) });
}

it.each([
  [[RULES], undefined, 'spec.config[0].configMap: ConfigMap "rules" does not exist'],
  [[RULES, RULES], content('new'), 'spec.config[1].configMap: "rules" is listed twice'],
  [[{ configMap: 'rule' }], undefined, 'spec.template does not use ConfigMap "rule"; it uses rules'],
  [[RULES], { ...content('new'), keys: ['other'] }, 'lacks the key "mode"'],
  [[{ ...RULES, rollback: { to: 'lost', generation: 1 } }], undefined, 'spec.config[0].rollback: the earlier content'],
])('gives %j no hash, and says why', (config, live, message) => {
  const { problem, contents } = resolve({ config }, live);
  expect(problem).toContain(message);
  expect(contents.at(-1)?.hash).toBeUndefined();
});

describe('the size limit', () => {
  const large = { replicas: 100, updateStrategy: { type: 'InplaceUpdate' } } as const;

  it('applies to new content that each pod would get a copy of', () => {
    expect(resolve(large, content('new', 1e6)).problem).toContain('would exceed 64 MiB');
    expect(resolve(large, content('old', 1e6)).problem).toBeUndefined();
    expect(resolve({ replicas: 100 }, content('new', 1e6)).problem).toBeUndefined();
  });

  it('makes the pods of a scale-out share the snapshot', () => {
    const recorded = withContents(template, [{ ...RULES, ...content('old', 1e6) }]);
    expect([67, 68].map((replicas) => getsOwnCopies(aWorkload({ ...large, replicas }), recorded))).toEqual([
      true,
      false,
    ]);
  });
});

it('keeps a rollback until the ConfigMap is edited, and then never again', () => {
  const config = [{ ...RULES, rollback: { to: 'old', from: 'bad', generation: 4 } }];
  let status: ConfigStatus | undefined;
  const hashes = [content('bad'), undefined, content('fixed'), content('bad')].map((live) => {
    status = resolve({ config }, live, status);
    return status.contents[0]?.hash;
  });
  expect(hashes).toEqual(['old', 'old', 'fixed', 'bad']);
});

it('needs no new reading for a change of replicas', () => {
  const status = { config: resolve({}, content('new')) };
  const isUnread = (spec: object) => isConfigUnread({ ...aWorkload({ template, config: [RULES], ...spec }), status });
  expect([{ replicas: 9 }, { template: plain }].map(isUnread)).toEqual([false, true]);
});

it('records the very template of a workload without the field', () => {
  expect(revisionTemplateOf(aWorkload({ template, config: [] }))).toBe(template);
});

it('requires the key that a subPath mounts', () => {
  const containers = [{ name: 'game', volumeMounts: [{ name: 'rules', subPath: 'server.cfg' }] }];
  const spec = { containers, volumes: [{ name: 'rules', configMap: { name: 'rules' } }] };
  expect(resolve({ template: { spec } }, content('new')).problem).toContain('lacks the key "server.cfg"');
});
