import { expect, test } from 'vitest';
import { formatCliReport, readCpuMs } from './cli.ts';

test('reads the CPU time of the command, not that of its shell', async () => {
  const script = 'while (process.cpuUsage().user < 60_000);';
  expect(await readCpuMs([process.execPath, '-e', script], {})).toBeGreaterThanOrEqual(59);
});

test('a failed command has no time', async () => {
  await expect(readCpuMs(['false'], {})).rejects.toThrow('exited with 1');
});

test('takes the ratio within each pair', () => {
  const pairs = [100, 50, 80].map((kubectl) => ({ kubectl, holdfast: 200 }));
  expect(formatCliReport([{ command: 'get gd', pairs }])).toMatch(
    /^get gd +80 \(50-100\) +200 \(200-200\) +2\.50 \(2\.00-4\.00\)$/m,
  );
});
