/** The node check's script and its input, in a test pod. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { CPU_QUERY_FILE } from '../../../apps/vm-agent/node/check/cpu-support.ts';
import { readBridgeError, readCpuSupport } from '../../../apps/vm-agent/node/check/result.ts';
import { MACHINE_TYPE } from '../../../apps/vm-agent/qemu/arguments.ts';
import { CHECK_SCRIPT } from '../../../core/compute-node/node-agent-settings.ts';
import { findCpuProblem } from '../../../core/compute-node/placement/cpu.ts';
import { run } from '../../../tools/devstack/run.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { BRIDGE } from './cni-plugins.ts';
import { AS_VM_USER, createPod, TEST_POD_PREREQUISITES, type TestPod } from './test-pod.ts';

async function preparePod(): Promise<TestPod> {
  const pod = await createPod(BRIDGE);
  await pod.runInitContainer('prepare-check');
  return pod;
}

const runCheck = ({ sandbox, directory }: TestPod): Promise<string> =>
  run(sandbox.enter, [...AS_VM_USER, 'busybox', 'sh', join(directory, CHECK_SCRIPT)]);

function startsWith(cpuModel: string): Promise<boolean> {
  const args = `-nodefaults -display none -S -monitor stdio -accel tcg -machine ${MACHINE_TYPE} -cpu ${cpuModel},enforce`;
  return run('sh', ['-c', `echo quit | qemu-system-x86_64 ${args}`]).then(
    () => true,
    () => false,
  );
}

describeWith(TEST_POD_PREREQUISITES, 'the node check', () => {
  test('reports the CPU models with which qemu starts', async () => {
    const pod = await preparePod();
    await runCheck(pod);
    expect(readBridgeError(pod.directory)).toBeUndefined();
    const support = readCpuSupport(pod.directory);
    expect(JSON.stringify(support).length).toBeLessThan(8192);
    const missing = findCpuProblem('Skylake-Server', support)!.replace('its CPU lacks ', '').split(', ');
    expect(missing).toEqual(expect.arrayContaining(['hle', 'rtm']));
    const usable = ['qemu64', 'Nehalem,+aes,-sse4.2', ['Skylake-Server', ...missing].join(',-')];
    for (const model of [...usable, 'Skylake-Server', 'Nehalem,+md-clear', 'Nehalem,-unknown', 'Unknown', 'host']) {
      expect(findCpuProblem(model, support) === undefined, model).toBe(usable.includes(model));
      expect(await startsWith(model), model).toBe(usable.includes(model));
    }
  });

  test('passes if the query of the CPU models fails', async () => {
    const pod = await preparePod();
    const query = join(pod.directory, CPU_QUERY_FILE);
    for (const damage of [
      () => rmSync(query),
      () => writeFileSync(query, '{"execute":"qmp_capabilities"}\n{"execute":"quit"}\n'),
    ]) {
      damage();
      await runCheck(pod);
      expect(readCpuSupport(pod.directory)).toBeUndefined();
    }
  });
});
