/** Unpacks Debian packages into a folder, without root and without installing them. */
import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { run } from './run.ts';
import { withScratch } from './scratch.ts';

/** Unpacks `packages` and their dependencies from the machine's apt sources. No maintainer script runs. */
export async function unpackDebianPackages(
  packages: readonly string[],
  root: string,
  signal?: AbortSignal,
): Promise<void> {
  await withScratch(async (scratch) => {
    for (const archive of await download(packages, scratch, signal)) {
      // `dpkg-deb --extract` would replace links such as /lib -> usr/lib with folders.
      const script =
        'dpkg-deb --fsys-tarfile "$1" | tar --extract --preserve-permissions --keep-directory-symlink --directory "$2"';
      await run('sh', ['-c', script, 'sh', archive, root], { signal });
    }
  });
}

async function download(packages: readonly string[], scratch: string, signal?: AbortSignal): Promise<string[]> {
  // With an empty status file apt takes nothing as installed, and downloads every dependency.
  const settings = ['Dir::State::status=/dev/null', `Dir::Cache=${scratch}`, 'Debug::NoLocking=true'];
  const apt = (...args: string[]) => run('apt-get', [...args, ...settings.flatMap((each) => ['-o', each])], { signal });
  const install = () => apt('install', '--download-only', '--yes', '--no-install-recommends', ...packages);
  for (const folder of ['archives', 'lists']) mkdirSync(join(scratch, folder, 'partial'), { recursive: true });
  try {
    await install();
  } catch {
    // The machine's package lists are missing or out of date, and only root may update them.
    settings.push(`Dir::State::lists=${join(scratch, 'lists')}`);
    await apt('update');
    await install();
  }
  const archives = join(scratch, 'archives');
  return readdirSync(archives)
    .filter((file) => file.endsWith('.deb'))
    .map((file) => join(archives, file));
}
