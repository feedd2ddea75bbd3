import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';

/** Writes generated files into `folder`. With `--verify`, instead fails the process if any of them is out of date. */
export function writeOrVerify(folder: string, files: Record<string, string>): void {
  for (const [name, content] of Object.entries(files)) {
    const path = join(folder, name);
    if (!process.argv.includes('--verify')) writeFileSync(path, content);
    else if (!existsSync(path) || readFileSync(path, 'utf8') !== content) {
      process.stderr.write(`${relative('.', path)} is out of date: run "npm run generate" and commit.\n`);
      process.exitCode = 1;
    }
  }
}
