import { onTestFinished, vi } from 'vitest';

/** Sets `process.arch` until the current test ends. */
export function stubArchitecture(architecture: NodeJS.Architecture): void {
  const spy = vi.spyOn(process, 'arch', 'get').mockReturnValue(architecture);
  onTestFinished(() => spy.mockRestore());
}

/** Sets `process.platform` until the current test ends. */
export function stubPlatform(platform: NodeJS.Platform): void {
  const spy = vi.spyOn(process, 'platform', 'get').mockReturnValue(platform);
  onTestFinished(() => spy.mockRestore());
}
