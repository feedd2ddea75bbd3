import { onTestFinished, vi } from 'vitest';

/** Sets `process.arch` until the current test ends. */
export function stubArchitecture(architecture: NodeJS.Architecture): void {
  const spy = vi.spyOn(process, 'arch', 'get').mockReturnValue(architecture);
  onTestFinished(() => spy.mockRestore());
}
