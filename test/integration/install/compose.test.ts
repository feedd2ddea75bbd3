/** Checks docker-compose.yml as far as possible without a Docker engine. */
import { execFile } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { childEnvironment } from '../../../tools/devstack/child-environment.ts';
import { type Devstack, startDevstack } from '../../../tools/devstack/stack.ts';
import { SEARCH_ATTRIBUTES } from '../../../workflows/search-attributes.ts';
import { composeFile } from './compose-file.ts';

const ROOT = join(import.meta.dirname, '..', '..', '..');
const run = promisify(execFile);
const read = (path: string) => readFileSync(join(ROOT, path), 'utf8');

interface Service {
  image: string;
  ports?: readonly string[];
  volumes?: readonly string[];
  depends_on?: Record<string, { condition: string }>;
}

const compose = parse(read('docker-compose.yml'), { merge: true }) as {
  services: Record<string, Service>;
  volumes: Record<string, unknown>;
};
const services = Object.entries(compose.services);

// biome-ignore lint/suspicious/noExplicitAny: the tests deliberately make the file invalid
type Loose = Record<string, any>;

/** Rethrows `error` if docker compose is installed. Otherwise warns and returns the service names from the file. */
async function fallBackWithoutDocker(error: unknown): Promise<string[]> {
  const hasCompose = await run('docker', ['compose', 'version']).then(
    () => true,
    () => false,
  );
  if (hasCompose) throw error;
  console.warn('docker compose is not on this machine: docker-compose.yml was checked against the specification only');
  return Object.keys(compose.services);
}
const guide = read('docs/local-cluster.md');

describe('docker-compose.yml', () => {
  test.each(services)('%s: the image is pinned to the version in the guide', (_, { image }) => {
    expect(image).toMatch(/^[a-z/-]+:v?\d+(\.\d+)+$/);
    expect(guide).toContain(`\`${image}\``);
  });

  const published = services.flatMap(([name, { ports = [] }]) => ports.map((port) => [name, port] as const));
  test.each(published)('%s: port %s is bound to loopback and documented', (_, port) => {
    const [address, hostPort] = port.split(':');
    expect(address).toBe('127.0.0.1');
    expect(guide).toContain(`\`127.0.0.1:${hostPort}\``);
  });

  test('publishes only Temporal, its UI and Prometheus', () => {
    expect(published.map(([name]) => name)).toEqual(['temporal', 'temporal-ui', 'prometheus']);
  });

  const mounted = services.flatMap(([name, { volumes = [] }]) => volumes.map((volume) => [name, volume] as const));
  test.each(mounted)('%s: the source of mount %s exists', (_, volume) => {
    const [source = ''] = volume.split(':');
    expect(source.startsWith('./') ? existsSync(join(ROOT, source)) : source in compose.volumes).toBe(true);
  });

  test.each(services)('%s: depends only on defined services', (_, { depends_on = {} }) => {
    for (const name of Object.keys(depends_on)) expect(Object.keys(compose.services)).toContain(name);
  });

  test('conforms to the Compose specification', () => {
    expect(composeFile.parse(compose)).toBeDefined();
  });

  const broken: [string, (file: Loose) => void][] = [
    ['an unknown service key', ({ services: { temporal } }) => Object.assign(temporal, { port: ['7233:7233'] })],
    [
      'an unknown dependency condition',
      ({ services: { temporal } }) => {
        temporal.depends_on['temporal-schema'].condition = 'service_ready';
      },
    ],
    [
      'a duration without a unit',
      ({ services: { temporal } }) => {
        temporal.healthcheck.interval = '5';
      },
    ],
    [
      'an invalid port',
      ({ services: { temporal } }) => {
        temporal.ports = ['127.0.0.1:7233:temporal'];
      },
    ],
    ['an unknown top-level key', (file) => Object.assign(file, { volume: {} })],
  ];
  test.each(broken)('the schema rejects %s', (_, corrupt) => {
    const copy = structuredClone(compose) as unknown as Loose;
    corrupt(copy);
    expect(() => composeFile.parse(copy)).toThrow();
  });

  test('docker compose, if installed, lists the same services', async () => {
    const config = run('docker', ['compose', 'config', '--services'], { cwd: ROOT });
    const names = await config.then(({ stdout }) => stdout.trim().split('\n'), fallBackWithoutDocker);
    expect([...names].sort()).toEqual(Object.keys(compose.services).sort());
  });
});

describe('the job that prepares the namespace, on a real Temporal server', () => {
  let stack: Devstack;
  beforeAll(async () => {
    stack = await startDevstack({ components: ['temporal'] });
  });
  afterAll(() => stack?.stop());

  const prepare = () => {
    const PATH = `${dirname(stack.binaries.temporal)}${delimiter}${process.env.PATH}`;
    const env = childEnvironment({ ...stack.env, PATH, TEMPORAL_NAMESPACE: 'composed' });
    return run('sh', [join(ROOT, 'deploy/compose/namespace.sh')], { env });
  };

  test('registers every search attribute and is idempotent', async () => {
    await prepare();
    await prepare();
    const list = ['operator', 'search-attribute', 'list', '--namespace', 'composed', '--output', 'json'];
    const { stdout } = await run(stack.binaries.temporal, list, { env: childEnvironment(stack.env) });
    const { customAttributes } = JSON.parse(stdout) as { customAttributes: Record<string, string> };
    const wanted = SEARCH_ATTRIBUTES.map(({ name, type }) => [name, `INDEXED_VALUE_TYPE_${type.toUpperCase()}`]);
    expect(customAttributes).toMatchObject(Object.fromEntries(wanted));
  });
});
