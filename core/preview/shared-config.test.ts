import { expect, test } from 'vitest';
import type { GameWorkload } from '../../crds/game-workload.ts';
import type { PodTemplateSpec } from '../../crds/kubernetes.ts';
import { aWorkload } from '../../test/support/fixtures/pods.ts';
import { withContents } from '../config-maps/template.ts';
import { listChecksumCandidates, listReplacedConfigMaps, warnAboutEdits } from './shared-config.ts';

const RULES = { configMapRef: { name: 'rules' } };
const LOGIN = { secretRef: { name: 'login' } };

const aTemplate = (annotations: Record<string, string>, envFrom: object[] = [RULES], image = 'game:1') => ({
  metadata: { annotations },
  spec: { containers: [{ name: 'game', image, envFrom }] },
});

type Versions = (version: string) => PodTemplateSpec;

const changeOf = (at: Versions) => ({
  workload: aWorkload({ updateStrategy: { type: 'InplaceUpdate' } }) as GameWorkload,
  hasSteps: true,
  from: at('1'),
  to: at('2'),
});

test.for<[string, Versions, string[]]>([
  ['a checksum', (v) => aTemplate({ 'checksum/config': v }), ['does not restart container game', 'stable pods']],
  ['a checksum and an image', (v) => aTemplate({ configHash: v }, [RULES], `game:${v}`), ['stable pods']],
  ["a Secret's checksum", (v) => aTemplate({ 'checksum/secret': v }, [RULES, LOGIN]), ['restart --in-place']],
  ['a checksum of either', (v) => aTemplate({ checksum: v }, [RULES, LOGIN]), ['--in-place. For a ConfigMap']],
])('warns of %s', ([, at, texts]) => {
  expect(warnAboutEdits(changeOf(at), [])).toMatchObject(
    texts.map((text) => ({ message: expect.stringContaining(text) })),
  );
});

test.for<[string, Versions]>([
  ['an image', (v) => aTemplate({ checksum: 'same' }, [RULES], `game:${v}`)],
  ['other annotations', (v) => aTemplate({ 'git-sha': v, 'proxy.istio.io/config': v, version: v })],
  ["a Secret's checksum with a restart", (v) => aTemplate({ 'checksum/secret': v }, [RULES, LOGIN], `game:${v}`)],
  [
    'the checksum of a listed ConfigMap',
    (hash) =>
      withContents(aTemplate({ checksum: hash }, [RULES, { configMapRef: { name: 'ca' } }]), [
        { configMap: 'rules', hash },
      ]),
  ],
])('neither warns nor reads a ConfigMap for %s', ([, at]) => {
  const change = changeOf(at);
  expect([...warnAboutEdits(change, []), ...listChecksumCandidates(change), ...listReplacedConfigMaps(change)]).toEqual(
    [],
  );
});

test('a replaced ConfigMap matters only if the stable pods of a canary need it', () => {
  const at = (v: string, optional = false) => aTemplate({}, [{ configMapRef: { name: v, optional } }]);
  expect(listReplacedConfigMaps(changeOf(at))).toEqual(['1']);
  expect(listReplacedConfigMaps({ ...changeOf(at), hasSteps: false })).toEqual([]);
  expect(listReplacedConfigMaps(changeOf((v) => at(v, true)))).toEqual([]);
  expect(listReplacedConfigMaps(changeOf((v) => withContents(at(v), [{ configMap: v, hash: v }])))).toEqual([]);
});
