/** Runs the controller, configured by the chart, against a proxy that imitates Temporal Cloud. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { Installation } from '../workers/installation.ts';
import { runCanary } from './canary.ts';
import { startCloudProxy } from './cloud-proxy.ts';
import { renderChart } from './render-chart.ts';

let installation: Installation;
let cluster: Commands;
let proxy: Awaited<ReturnType<typeof startCloudProxy>>;
let env: Record<string, string>;

/** The environment of the chart's container, with its Secrets resolved and its volume written to `dir`. */
async function environmentFromChart(dir: string) {
  const secrets: Record<string, Record<string, string>> = {
    key: { 'api-key': proxy.apiKey },
    ca: { 'root.pem': proxy.ca },
    client: { 'tls.crt': proxy.client.cert, 'tls.key': proxy.client.key },
  };
  const tls = {
    serverName: 'localhost',
    ca: { secretName: 'ca', key: 'root.pem' },
    clientCertificate: { secretName: 'client' },
  };
  const objects = await renderChart(cluster, {
    temporal: { address: proxy.address, apiKey: { secretName: 'key' }, tls },
  });
  const { containers, volumes } = objects['Deployment/holdfast'].spec.template.spec;
  for (const { secret } of volumes[0].projected.sources) {
    for (const { key, path } of secret.items) writeFileSync(join(dir, path), secrets[secret.name]![key]!);
  }
  const variables: Record<string, string> = { HOLDFAST_REGISTER_SEARCH_ATTRIBUTES: 'true' };
  for (const { name, value, valueFrom } of containers[0].env) {
    const reference = valueFrom?.secretKeyRef;
    if (reference) variables[name] = secrets[reference.name]![reference.key]!;
    else if (value) variables[name] = value.replace(containers[0].volumeMounts[0].mountPath, dir);
  }
  return variables;
}

beforeAll(async () => {
  installation = await Installation.open();
  cluster = commandsFor(installation.stack.env);
  proxy = await startCloudProxy(installation.stack.env.TEMPORAL_ADDRESS!);
  env = await environmentFromChart(installation.stack.dir);
  await installation.temporal(['operator', 'search-attribute', 'create', '--name=HoldfastPhase', '--type=Keyword']);
});
afterAll(async () => {
  proxy?.close();
  await installation?.close();
});

test.each([[['install']], [['controller', '--listen=127.0.0.1:0']]])('%j names the attributes to add', async (args) => {
  const { code, stderr } = await installation.holdfast(args, env);
  expect(stderr).toContain('attributes HoldfastWorkload (Keyword), HoldfastStep (Int), HoldfastPaused (Bool), and');
  expect(stderr).not.toContain('temporal operator');
  expect(code).toBe(1);
});

test('once an administrator has added them, install succeeds and the controller runs a rollout', async () => {
  await cluster.holdfast('install');
  const throughProxy = commandsFor({ ...installation.stack.env, ...env });
  expect(await eventually('install succeeds', () => throughProxy.holdfast('install'))).toContain('registered already');
  proxy.rejectedPaths.length = 0;
  const controller = await installation.controller(env);
  onTestFinished(() => controller.kill());
  expect(proxy.rejectedPaths).toEqual([expect.stringContaining('ListSearchAttributes')]);
  await runCanary(cluster, 'arena', (workload) => throughProxy.holdfast('resume', workload, '--via=temporal'));
});
