import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import manifest from '#package.json' with { type: 'json' };
import { ROOT } from './parts.ts';

interface Job {
  container?: string | { image: string };
  steps?: { uses?: string; with?: Record<string, unknown>; run?: string }[];
}

const FOLDER = join(ROOT, '.github/workflows');
const RUNS_NODE = /(^|[\s;|&(])(node|npm|npx|\.ci\/run)(\s|$)/;
/** The release notes show an npm command. */
const HEREDOC = /<<(\w+)$.*?^\1$/gms;

const jobs = readdirSync(FOLDER).flatMap((file) =>
  Object.entries<Job>(parse(readFileSync(join(FOLDER, file), 'utf8')).jobs).map(([name, job]) => ({ file, name, job })),
);

/** The major version for each step that runs Node. Undefined stands for the runner's own, which is older than ours. */
function listNodeVersions({ container, steps = [] }: Job): (string | undefined)[] {
  let version = /^node:(\d+)/.exec((typeof container === 'object' ? container.image : container) ?? '')?.[1];
  return steps.flatMap((step) => {
    if (step.uses?.startsWith('actions/setup-node@')) version = String(step.with?.['node-version']);
    return RUNS_NODE.test(step.run?.replace(HEREDOC, '') ?? '') ? [version] : [];
  });
}

const nodeJobs = jobs.filter(({ job }) => listNodeVersions(job).length > 0);

test('finds the jobs that run npm, node or .ci/run', () => {
  expect(nodeJobs.map(({ name }) => name)).toEqual(expect.arrayContaining(['build', 'kind', 'publish', 'test']));
});

test.each(nodeJobs)('the job $name of $file has the Node that package.json requires', ({ job }) => {
  expect([...new Set(listNodeVersions(job))].map((version) => `>=${version}`)).toEqual([manifest.engines.node]);
});
