import { expect, test } from 'vitest';
import type { MetricProvider } from '../../crds/provider.ts';
import { recordQuery } from './recorded-query.ts';

const own = new Map(
  Object.entries({
    WorkloadNamespace: 'games',
    app: 'lobby',
    range: '5m',
    key: 'hunter2."é',
    account: '48151623',
    server: 'https://ana:hunter2@metrics',
  }),
);
const all = new Map([...own, ['Now', '1700000300'], ['CanaryPods', 'lobby-a|lobby-b']]);
const record = (provider: MetricProvider, args = all) =>
  recordQuery(provider, { own, all: args }, { namespace: 'games', name: 'canary-lobby-1' });
const post = (body: string): MetricProvider => ({ web: { method: 'POST', url: 'http://api/v2', body } });

test.each<[MetricProvider, string | undefined]>([
  [
    {
      prometheus: {
        address: 'https://ana:hunter@2@prometheus:9090/team?token=hunter2',
        query: 'rate(e{app="{{ args.app }}",pod=~"{{ args.CanaryPods }}",k=~"x{{ args.key }}"}[{{ args.range }}])',
      },
    },
    'https://…@prometheus:9090/team rate(e{app="lobby",pod=~"lobby-a|lobby-b",k=~"x{{args.key}}"}[5m])',
  ],
  [{ prometheus: { address: '{{ args.server }}', query: 'up' } }, '{{args.server}} up'],
  [
    {
      web: {
        url: 'https://api/v1/query?api_key=hunter2&to={{ args.Now }}&query=sum:e{ns:{{ args.WorkloadNamespace }}}%20by#hunter2',
        headers: [{ key: 'query', value: 'hunter2' }],
      },
    },
    'GET https://api/v1/query to=1700000300 query=sum:e{ns:games} by',
  ],
  [
    { web: { url: 'https://a-rather-long-name.chat.example/hooks/T01/hunter2hunter2hunter2/{{ args.key }}' } },
    'GET https://a-rather-long-name.chat.example/hooks/T01/…/{{args.key}}',
  ],
  [
    post(
      '{"id": {{ args.account }}, "password": "hunter2", "data": {"to": {{ args.Now }}000, "q": "a=\\"{{ args.key }}\\""}}',
    ),
    'POST http://api/v2 to=1700000300000 q=a="{{args.key}}"',
  ],
  [
    { web: { url: 'http://probe/?target=https://admin:hunter2@game/health' } },
    'GET http://probe/ target=https://…@game/health',
  ],
  [{ prometheus: { address: 'http://p/hunter2hunter2hunter2hunter2', query: 'up' } }, 'http://p/… up'],
  [post('password=hunter2&expr=up+%3E+0'), 'POST http://api/v2 expr=up > 0'],
  [post('{"query": "mutation { login(password: \\"hunter2\\") }"}'), 'POST http://api/v2'],
  [post('sv_password hunter2'), 'POST http://api/v2'],
  [{ exec: { command: ['login', 'hunter2'] } }, undefined],
])('%j', (provider, want) => {
  expect(record(provider)).toBe(want);
});

test('the names of many pods leave room for the rest of the query', () => {
  const args = new Map([['CanaryPods', 'lobby-abcde|'.repeat(500)]]);
  const prometheus = { address: 'http://p', query: 'e{pod=~"{{ args.CanaryPods }}"} > 1' };
  expect(record({ prometheus }, args)).toMatch(/^http:\/\/p e\{pod=~".{119}…"\} > 1$/);
});
