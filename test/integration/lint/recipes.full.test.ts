/** Begins each of the first tasks of CONTRIBUTING.md in a copy of the sources, and checks that the compiler names the rest. */
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ROOT } from '../../support/commands.ts';

type Edit = [file: string, before: string, inserted: string];

/** Returns the source files with type errors. */
function compileWith(...edits: Edit[]): string[] {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-recipe-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const patterns = ['*.ts', '*.tsx', '*.mjs', '*/tsconfig.json', 'tsconfig.json', 'package.json', ':!*.test.ts'];
  const files = execFileSync('git', ['ls-files', '--', ...patterns], { cwd: ROOT, encoding: 'utf8' });
  for (const file of files.trim().split('\n')) cpSync(join(ROOT, file), join(folder, file));
  symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'));
  for (const [file, before, inserted] of edits) {
    const text = readFileSync(join(folder, file), 'utf8');
    expect(text).toContain(before);
    writeFileSync(join(folder, file), text.replace(before, `${inserted}${before}`));
  }
  const { stdout } = spawnSync(join(ROOT, 'node_modules/.bin/tsc'), ['-p', '.'], { cwd: folder, encoding: 'utf8' });
  return [...new Set(stdout.match(/^\S+\.ts(?=\()/gm))].sort();
}

/** The files in the recipe's list. */
function listFilesOf(heading: string): string[] {
  const sections = readFileSync(join(ROOT, 'CONTRIBUTING.md'), 'utf8').split(/^#+ /m);
  const recipe = sections.find((section) => section.startsWith(heading)) ?? '';
  return [...recipe.matchAll(/^- .*`(\S+\.ts)`/gm)].map(([, file]) => file!).sort();
}

test('a new hook provider', () => {
  const files = compileWith(['crds/provider.ts', '  exec: execProviderSchema', 'grpc: z.object({}).optional(),']);
  expect(files).toEqual(listFilesOf('Add a hook provider'));
});

test('a new step field', () => {
  const schema: Edit = ['crds/canary-step.ts', 'weight: count.max', 'mirror: count.optional(),'];
  expect(compileWith(schema)).toContain('core/rollout/types.ts');
  const files = compileWith(schema, ['core/rollout/types.ts', '  weight?: number', 'mirror?: number;']);
  expect(files).toEqual(listFilesOf('Add a field'));
});

test('a new reason', () => {
  const finders = ['core/deployment/traffic/problems.ts', 'core/workload/plan/game-deployment/fleet-progress.ts'];
  const edits: Edit[] = [
    [finders[0]!, "RouteMissing'", 'New'],
    [finders[1]!, "ClaimPolicyMissing'", 'New'],
  ];
  expect(compileWith(...edits)).toEqual(finders);
  const rows = "NewRouteMissing: { needs: 'repair' }, NewClaimPolicyMissing: { needs: 'repair' },";
  expect(compileWith(...edits, ['core/reasons.ts', '  RevisionMissing:', rows])).toEqual([]);
});
