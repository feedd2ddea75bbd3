/** The commands that read and edit a Deployment, next to the native controller, Helm 4 and other appliers. */
import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { Deployment } from '../../../crds/deployment.ts';
import { eventually } from '../../support/eventually.ts';
import { aDeployment, PAUSED_FORM, rolling } from '../../support/fixtures/deployments.ts';
import { observe, useDeployments } from './fixture.ts';

const CANARY = { steps: [{ partition: '50%' }, { pause: {} }] };
const FORMS = Object.entries({ annotation: {}, paused: PAUSED_FORM });
const PAUSE = ['Paused', 'PausedByCanaryPauseStep'] as const;

const manifest = (name: string, image: string, spec: Partial<Deployment['spec']> = {}, rollout: object = CANARY) =>
  aDeployment(name, image, { replicas: 2, strategy: undefined, ...spec }, rollout);

describe('commands for Deployments', () => {
  const cluster = useDeployments('opt-in');

  /** Installs or upgrades a chart that has only this object. */
  function upgrade(object: { metadata: { name: string } }) {
    const { name } = object.metadata;
    const chart = join(cluster.stack.dir, 'charts', name);
    mkdirSync(join(chart, 'templates'), { recursive: true });
    writeFileSync(join(chart, 'Chart.yaml'), JSON.stringify({ apiVersion: 'v2', name, version: '1.0.0' }));
    writeFileSync(join(chart, 'templates', 'workload.yaml'), JSON.stringify(object));
    return cluster.helm(['upgrade', '--install', name, chart]);
  }

  const appliers = {
    client: (object: Deployment) => cluster.apply(object),
    server: (object: Deployment) => cluster.exec('kubectl', ['apply', '--server-side', '-f', '-'], object),
    helm: upgrade,
  };

  /** Returns both output streams of a holdfast command, and then its exit code. */
  const run = (...args: string[]) =>
    cluster.tryHoldfast(...args).then(({ stdout, stderr, code }) => `${stdout}${stderr}exit ${code}\n`);

  const prints = (args: string[], pattern: RegExp) =>
    eventually(`holdfast ${args.join(' ')} prints ${pattern}`, () => cluster.holdfast(...args), {
      until: (text) => pattern.test(text),
    });

  test.each([
    ['client', 'default', {}],
    ['client', 'own', rolling(1, 0)],
    ['server', 'default', {}],
    ['server', 'own', rolling(1, 0)],
    ['helm', 'default', {}],
    ['helm', 'own', rolling(1, 0)],
  ] as const)('after convert, a %s apply with the %s budget works', async (applier, budget, spec) => {
    const [name, apply] = [`${applier}-${budget}`, appliers[applier]];
    const app = observe(cluster.cluster, name);
    await apply(manifest(name, 'web:1', PAUSED_FORM));
    await app.isDone();
    const pods = await app.podNames();
    expect(await cluster.holdfast('convert', `deploy/${name}`)).toMatch(/ converted\nRemove `paused: true`/);
    expect((await app.read()).spec.strategy).toEqual(rolling('25%', '25%').strategy);
    await apply(manifest(name, 'web:1', spec));
    const { paused, strategy } = (await app.isDone()).spec;
    expect({ paused, strategy }).toEqual({ ...rolling('25%', '25%'), ...spec });
    expect(await app.podNames()).toEqual(pods);
    await apply(manifest(name, 'web:2', spec));
    await app.hasCondition(...PAUSE);
    await app.hasPods('web:1=1/1 web:2=1/1');
  });

  test('convert waits for the rollout, needs few permissions, and survives the old chart', async () => {
    const app = observe(cluster.cluster, 'old');
    await upgrade(manifest('old', 'web:1', PAUSED_FORM));
    await app.isDone();
    await upgrade(manifest('old', 'web:2', PAUSED_FORM));
    await app.hasCondition(...PAUSE);
    expect(await cluster.holdfast('get', 'deploy/old')).toContain('deprecated: `holdfast convert deployment/old');
    await expect(cluster.holdfast('convert', 'deploy/old')).rejects.toThrow('a rollout is open');
    await cluster.holdfast('resume', 'deploy/old');
    await app.isDone();
    const kubeconfig = await writeLimitedKubeconfig();
    expect(await cluster.holdfast('convert', 'deploy/old', kubeconfig)).toContain('deployment/old converted');
    expect(await cluster.holdfast('convert', 'deploy/old', kubeconfig)).toContain('deployment/old unchanged');
    expect(await cluster.holdfast('get', 'deploy/old')).not.toContain('deprecated');
    await upgrade(manifest('old', 'web:2', PAUSED_FORM));
    expect((await app.isDone()).spec).toMatchObject(PAUSED_FORM);
  });

  /** Returns the flag for a user who can only read and patch Deployments, and list ReplicaSets. */
  async function writeLimitedKubeconfig() {
    const { kubectl } = cluster;
    await kubectl('create', 'serviceaccount', 'converter');
    for (const [resource, verbs] of Object.entries({ deployments: 'get,patch', replicasets: 'list' })) {
      await kubectl('create', 'role', resource, `--resource=${resource}`, `--verb=${verbs}`);
      await kubectl('create', 'rolebinding', resource, `--role=${resource}`, '--serviceaccount=default:converter');
    }
    const path = join(cluster.stack.dir, 'converter.kubeconfig');
    copyFileSync(cluster.stack.kubeconfig, path);
    const token = (await kubectl('create', 'token', 'converter')).trim();
    await kubectl(`--kubeconfig=${path}`, 'config', 'set-credentials', 'devstack', `--token=${token}`);
    return `--kubeconfig=${path}`;
  }

  test.each(['Deployment', 'GameDeployment', 'GameStatefulSet'])('Helm upgrades a %s after each edit', async (kind) => {
    const name = `edit-${kind.toLowerCase()}`;
    const target = `${kind.toLowerCase()}/${name}`;
    const release = (image: string, container: object = {}) => {
      const { metadata, spec } = manifest(name, image, {}, {});
      const { replicas, selector, template } = spec;
      Object.assign(template.spec.containers[0]!, container);
      const apiVersion = kind === 'Deployment' ? 'apps/v1' : 'tkex.tencent.com/v1alpha1';
      const service = kind === 'GameStatefulSet' && { serviceName: name };
      const object = { apiVersion, kind, metadata, spec: { replicas, selector, template, ...service } };
      return upgrade(object);
    };
    const template = async () => (await cluster.get(target)).spec.template;
    const completes = () => cluster.holdfast('status', target, '--timeout=10m');
    await release('web:1', { env: [{ name: 'OLD', value: '1' }], args: ['one'] });
    await completes();
    await release('web:2', { args: ['two'] });
    await completes();
    await cluster.holdfast('rollback', target);
    expect((await template()).spec.containers).toMatchObject([{ image: 'web:1', env: [{ name: 'OLD' }] }]);
    await release('web:3', { args: ['three'] });
    const [{ image, args, env }] = (await template()).spec.containers;
    expect({ image, args, env }).toEqual({ image: 'web:3', args: ['three'] });
    await cluster.holdfast('set', 'image', target, 'web=web:4');
    await release('web:5');
    await cluster.holdfast('restart', target);
    const restarted = await template();
    await release('web:5');
    expect(await template()).toEqual(restarted);
    expect(restarted.spec.containers).toMatchObject([{ image: 'web:5' }]);
  });

  test.each(FORMS)('Helm upgrades after the rollback of a canary in the %s form', async (form, spec) => {
    const name = `undo-${form}`;
    const app = observe(cluster.cluster, name);
    await upgrade(manifest(name, 'web:1', spec));
    await app.isDone();
    await upgrade(manifest(name, 'web:2', spec));
    await app.hasCondition(...PAUSE);
    expect(await run('rollback', `deploy/${name}`)).toMatch(/pods are recreated\.\nexit 0/);
    await app.isDone();
    await upgrade(manifest(name, 'web:3', spec));
    await app.hasPods('web:1=1/1 web:3=1/1');
  });

  test.each(FORMS)('rollback skips an aborted revision in the %s form', async (form, spec) => {
    const name = `skip-${form}`;
    const [app, target] = [observe(cluster.cluster, name), `deploy/${name}`];
    await cluster.apply(manifest(name, 'web:1', spec));
    await app.isDone();
    await cluster.apply(manifest(name, 'web:2', spec));
    expect(await run('status', target)).toMatch(/PausedByCanaryPauseStep[\s\S]+exit 3/);
    await cluster.holdfast('abort', target);
    await app.hasCondition('Stalled', 'RolloutAborted');
    await cluster.apply(manifest(name, 'web:3', spec, {}));
    await cluster.holdfast('status', target);
    await prints(
      ['history', target],
      /OUTCOME +IMAGES\n1 .* Completed +web:1\n2 .* Aborted +web:2\n3 .* stable, update +Completed +web:3\n\nCOMMAND/,
    );
    expect(await run('rollback', target, '--to-revision=2', '--dry-run')).toContain(
      'holdfast: warning: the last rollout to revision 2 did not complete: its outcome is Aborted',
    );
    expect(await cluster.holdfast('rollback', target)).toContain('rolls back to revision 1');
    await cluster.holdfast('status', target);
    await app.hasPods('web:1=2/2');
  });

  test.each(FORMS)('get and status name a refused pod in the %s form', async (form, spec) => {
    const name = `refused-${form}`;
    await cluster.apply(manifest(name, 'web:1', spec));
    await observe(cluster.cluster, name).isDone();
    const refused = manifest(name, 'web:2', spec);
    Object.assign(refused.spec.template.spec, { priorityClassName: 'missing' });
    await cluster.apply(refused);
    await prints(['get', `deploy/${name}`], /ReplicaFailure +True +FailedCreate[\s\S]+PriorityClass/);
    expect(await run('status', `deploy/${name}`, '--timeout=1s')).toMatch(/PriorityClass[\s\S]+exit 5/);
  });

  test('status reports an invalid annotation that keeps a rollout from starting', async () => {
    await cluster.apply(manifest('invalid', 'web:1'));
    await observe(cluster.cluster, 'invalid').isDone();
    await cluster.apply(manifest('invalid', 'web:2', {}, { steps: 'none' }));
    expect(await run('status', 'deploy/invalid', '--timeout=10m')).toMatch(/InvalidCanaryAnnotation[\s\S]+exit 4/);
  });
});
