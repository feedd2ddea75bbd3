/** A node is switched off and fenced, as by a fencing operator. No person sends a command. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { NAME_LABEL, OUT_OF_SERVICE_TAINT } from '../../../core/compute-node/names.ts';
import { GuestWriter } from '../../../tools/devstack/vm/guest-writer.ts';
import { waitForNodeAgent } from '../../../tools/devstack/vm/operator.ts';
import { readNotes } from '../../support/notes.ts';
import { bootVm, expectNoForbiddenWrites, expectServiceToReach, type VmFixture } from './fixture.ts';

export function testFence(fixture: VmFixture): void {
  /** The nodes share the host's file system, so one directory can stand for network storage. */
  async function createSharedVolume(): Promise<void> {
    const path = join(fixture.stack.dir, 'volume-shared');
    mkdirSync(path);
    // The kubelet does not apply fsGroup to a hostPath volume.
    await fixture.exec('chmod', ['777', path]);
    const spec = {
      storageClassName: 'shared',
      accessModes: ['ReadWriteOnce'],
      capacity: { storage: '2Gi' },
      hostPath: { path },
      nodeAffinity: {
        required: { nodeSelectorTerms: [{ matchExpressions: [{ key: 'kubernetes.io/os', operator: 'Exists' }] }] },
      },
    };
    await fixture.apply({ apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name: 'shared' }, spec });
  }

  test('a VM on shared storage starts on the other node with all its writes, and stays there', async () => {
    const { kubectl, stack } = fixture;
    await createSharedVolume();
    const vm = await bootVm(fixture, 'fenced', {
      root: { storage: 'PersistentVolumeClaim', sizeGiB: 1, storageClassName: 'shared' },
      network: { mode: 'Nat' },
      migration: { onCordon: 'LiveOrRestart' },
    });
    const bootId = await vm.bootId();
    const { node, instanceId } = (await vm.status()).placement!;
    const writer = await GuestWriter.start(() => vm.endpoint());
    await writer.waitForWrites(3);

    await stack.realCluster().powerOff(node);
    await writer.stop();
    expect(await vm.waitForPhase('Unknown')).toMatchObject({
      placement: { instanceId },
      message: expect.stringContaining(OUT_OF_SERVICE_TAINT),
    });
    await kubectl('taint', 'node', node, `${OUT_OF_SERVICE_TAINT}=nodeshutdown:NoExecute`);
    const recoveredBootId = await vm.waitForBoot(bootId);
    expect((await writer.verify()).lost).toEqual([]);
    await expectServiceToReach(fixture, vm);
    expect(await kubectl('get', 'events', '--field-selector=reason=NodeFenced')).toContain(node);
    await expect
      .poll(() => readNotes(fixture.temporal.workflow.getHandle(vm.workflowId)))
      .toContain(`recover by Holdfast: node \`${node}\` is out of service, and no disk is lost`);

    await stack.realCluster().powerOn(node);
    await kubectl('taint', 'node', node, `${OUT_OF_SERVICE_TAINT}-`);
    await waitForNodeAgent(stack, 2);
    const { items } = await fixture.get('pods', `--selector=${NAME_LABEL}=${vm.name}`);
    expect(items).toMatchObject([{ spec: { nodeName: expect.not.stringMatching(node) } }]);
    expect(await vm.bootId()).toBe(recoveredBootId);
    expectNoForbiddenWrites(stack);
  });
}
