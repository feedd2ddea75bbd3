/** A handover between two pod templates of this version, when the active replica does not stop in order. */
import { expect, test } from 'vitest';
import { LEADER_VERSION_ANNOTATION, VERSION_ANNOTATION } from '../../../crds/api.ts';
import { withOperator } from '../../../tools/devstack/operator.ts';
import { findPorts } from '../../../tools/devstack/ports.ts';
import { commandsFor, ROOT } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import type { ControllerProcess } from '../../support/faults/process.ts';
import { aManifest } from '../plan/fixture.ts';
import { KWOK_STACK } from './release.ts';
import { listPollers, spawnReplica, startReplica, timeLostPod, waitForLeader } from './replicas.ts';

const waitForLine = (replica: ControllerProcess, text: string) =>
  eventually(`the replica logs "${text}"`, () => replica.lines.some((line) => line.includes(text)));

test('revisions take turns after a hang, and a standby without Temporal leads when nobody else is left', async () => {
  const options = { ...KWOK_STACK, useServiceAccount: true, log: () => {}, userAgent: 'upgrade-test' };
  await withOperator({ ...options, signal: new AbortController().signal }, async (operator) => {
    const installation = { ...operator, ...commandsFor(operator.stack.env) };
    const { controller } = operator;
    const start = (name: string) => startReplica(installation, name, { checkout: ROOT, podRevision: name });
    await installation.apply(aManifest('lobby', { spec: { replicas: 2 } }));
    const [next, abandoned] = await Promise.all([start('next'), start('abandoned')]);
    await installation.waitFor('gamedeployment/lobby', 'Ready');

    // As in a rollback before the handover.
    expect(await abandoned.stop()).toMatchObject({ code: 0 });
    expect((await listPollers(installation)).join()).not.toMatch(/next|abandoned/);

    controller.freeze();
    await waitForLeader(installation, 'next');
    await timeLostPod(installation, 'lobby');
    controller.resume();
    await eventually('the first replica stands by', () => controller.tail(200).includes('standing by'));

    // Only the first replica's new workers are left to do this.
    await next.stop();
    await timeLostPod(installation, 'lobby');

    const { unused } = await findPorts(['unused']);
    const flags = [`--temporal-address=127.0.0.1:${unused}`, '--outage-after-seconds=5'];
    const cutOff = await spawnReplica(installation, 'cut-off', { checkout: ROOT, podRevision: 'cut-off', flags });
    await waitForLine(cutOff, 'standing by');
    await installation.waitFor('gamedeployment/lobby', 'Ready');
    await controller.stop(15_000);
    await waitForLine(cutOff, 'entered outage mode');
    await timeLostPod(installation, 'lobby');

    await start('connected');
    await waitForLeader(installation, 'connected');
    await waitForLine(cutOff, 'stopped leading');
    await timeLostPod(installation, 'lobby');
  });
});

test('a replica refuses CRDs that are too old, but becomes ready beside such a leader', async () => {
  const options = { ...KWOK_STACK, useServiceAccount: true, log: () => {}, userAgent: 'upgrade-test' };
  await withOperator({ ...options, signal: new AbortController().signal }, async (operator) => {
    const installation = { ...operator, ...commandsFor(operator.stack.env) };
    const { kubectl, holdfast } = installation;
    await operator.controller.stop(15_000);
    await kubectl('annotate', '--overwrite', 'crd/hookruns.tkex.tencent.com', `${VERSION_ANNOTATION}=0.7.0`);
    const refused = await spawnReplica(installation, 'refused', { checkout: ROOT });
    expect(await refused.exited).toMatchObject({ code: 1 });
    expect(refused.tail()).toContain('The installed CRDs are from Holdfast 0.7.0');

    await holdfast('install');
    const metadata = { annotations: { [LEADER_VERSION_ANNOTATION]: '0.7.0 old' } };
    // The first replica may have stopped before it led, and a Lease that was never renewed belongs to no revision.
    const renewTime = new Date().toISOString().replace('Z', '000Z');
    const patch = JSON.stringify({ metadata, spec: { holderIdentity: 'old', renewTime } });
    await kubectl('patch', 'lease/holdfast', '--namespace=holdfast-system', '--type=merge', `--patch=${patch}`);
    const replica = await startReplica(installation, 'new', { checkout: ROOT });
    await waitForLine(replica, 'The leading replicas are from Holdfast 0.7.0');
    await waitForLine(replica, 'standing by');
    await waitForLeader(installation, 'new');
  });
});
