/** The commands that read and edit a Deployment, next to the native controller, Helm 4 and other appliers. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { Deployment } from '../../../crds/deployment.ts';
import { eventually } from '../../support/eventually.ts';
import { aDeployment, PAUSED_FORM, RECREATE, rolling } from '../../support/fixtures/deployments.ts';
import { observe, useDeployments } from './fixture.ts';

const CANARY = { steps: [{ partition: '50%' }, { pause: {} }] };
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

  /** Stores what the policy refuses today, as an earlier release would have. */
  async function beforePolicy(store: () => Promise<unknown>) {
    const probe = manifest('probe', 'web:1', PAUSED_FORM);
    const setAction = async (action: string, outcome: RegExp) => {
      const patch = JSON.stringify({ spec: { validationActions: [action] } });
      await cluster.kubectl('patch', 'validatingadmissionpolicybinding/holdfast-keep-canary-steps', '-p', patch);
      const tryProbe = () => cluster.exec('kubectl', ['create', '--dry-run=server', '-f', '-'], probe).catch(String);
      await expect.poll(tryProbe).toMatch(outcome);
    };
    await setAction('Audit', /probe created/);
    await store();
    await setAction('Deny', /cannot be Recreate/);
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
  ] as const)('a %s apply with the %s budget ends the paused form', async (applier, budget, spec) => {
    const [name, apply] = [`${applier}-${budget}`, appliers[applier]];
    const app = observe(cluster.cluster, name);
    await beforePolicy(() => apply(manifest(name, 'web:1', PAUSED_FORM)));
    await app.hasCondition('Stalled', 'PausedForm');
    expect(await run('status', `deploy/${name}`)).toMatch(/PausedForm[\s\S]+remove spec.paused[\s\S]+exit 4/);
    await apply(manifest(name, 'web:1', spec));
    const { paused, strategy } = (await app.isDone()).spec;
    expect({ paused, strategy }).toEqual({ ...rolling('25%', '25%'), ...spec });
    await app.isHeld();
    await apply(manifest(name, 'web:2', spec));
    await app.hasCondition(...PAUSE);
    await app.hasPods('web:1=1/1 web:2=1/1');
  });

  test('a Deployment that already has Recreate is scaled, and gets no template without steps', async () => {
    const app = observe(cluster.cluster, 'both');
    await beforePolicy(() => cluster.apply(manifest('both', 'web:1', RECREATE)));
    await app.isHeld();
    await cluster.apply(manifest('both', 'web:2', { ...RECREATE, replicas: 4 }));
    await app.hasCondition('Stalled', 'InvalidCanaryAnnotation');
    await app.hasPods('web:1=4/4');
    await cluster.apply(manifest('both', 'web:2', { replicas: 4 }));
    await app.hasCondition(...PAUSE);
    await app.hasPods('web:1=2/2 web:2=2/2');
  });

  test('a Helm rollback to before the annotation works after the commands that its refusal names', async () => {
    const app = observe(cluster.cluster, 'before');
    await upgrade(aDeployment('before', 'web:1', { replicas: 2, strategy: undefined }));
    await app.isDone();
    await upgrade(manifest('before', 'web:2'));
    await app.hasCondition(...PAUSE);
    const rollBack = () => cluster.helm(['rollback', 'before', '1']);
    await expect(rollBack()).rejects.toThrow('holdfast rollback deployment/NAME');
    await cluster.holdfast('rollback', 'deployment/before');
    await cluster.holdfast('status', 'deployment/before');
    await rollBack();
    await app.hasPods('web:1=2/2');
    expect((await app.isDone()).metadata.annotations).not.toHaveProperty(['holdfast.dev/canary']);
  });

  test('the policies pass the type check', async () => {
    for (const name of ['holdfast-keep-canary-steps', 'holdfast-deployment-warnings']) {
      const read = async () => (await cluster.get(`validatingadmissionpolicy/${name}`)).status;
      await expect.poll(read).toEqual({ observedGeneration: 1, typeChecking: {} });
    }
  });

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

  test('Helm upgrades after the rollback of a canary', async () => {
    const name = 'undo';
    const app = observe(cluster.cluster, name);
    await upgrade(manifest(name, 'web:1'));
    await app.isDone();
    await upgrade(manifest(name, 'web:2'));
    await app.hasCondition(...PAUSE);
    expect(await run('rollback', `deploy/${name}`)).toMatch(/pods are recreated\.\nexit 0/);
    await app.isDone();
    await upgrade(manifest(name, 'web:3'));
    await app.hasPods('web:1=1/1 web:3=1/1');
  });

  test('rollback skips an aborted revision', async () => {
    const name = 'skip';
    const [app, target] = [observe(cluster.cluster, name), `deploy/${name}`];
    await cluster.apply(manifest(name, 'web:1'));
    await app.isDone();
    await cluster.apply(manifest(name, 'web:2'));
    expect(await run('status', target)).toMatch(/PausedByCanaryPauseStep[\s\S]+exit 3/);
    await cluster.holdfast('abort', target);
    await app.hasCondition('Stalled', 'RolloutAborted');
    await cluster.apply(manifest(name, 'web:3', {}, {}));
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

  test('get and status name a refused pod', async () => {
    const name = 'refused';
    await cluster.apply(manifest(name, 'web:1'));
    await observe(cluster.cluster, name).isDone();
    const refused = manifest(name, 'web:2');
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
