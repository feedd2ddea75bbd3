/** The chart of this checkout or of a release, for a Git repository. */
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { ROOT } from '../../support/commands.ts';

/** By their paths in a repository that has the chart in `folder`. */
export function readChartFiles(checkout = ROOT, folder = '.'): Record<string, string> {
  const chart = join(checkout, 'deploy/chart');
  const files = readdirSync(chart, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  const paths = files.map(({ parentPath, name }) => join(parentPath, name));
  return Object.fromEntries(paths.map((path) => [join(folder, relative(chart, path)), readFileSync(path, 'utf8')]));
}
