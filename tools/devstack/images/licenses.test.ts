import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { completeNpmLicenses } from './licenses.ts';

/** A project with one installed package, which has only its manifest. */
function projectWith(license: string): string {
  const project = mkdtempSync(join(tmpdir(), 'holdfast-licenses-'));
  onTestFinished(() => rmSync(project, { recursive: true }));
  mkdirSync(join(project, 'node_modules/bare'), { recursive: true });
  writeFileSync(join(project, 'node_modules/bare/package.json'), JSON.stringify({ name: 'bare', license }));
  const packages = { 'node_modules/bare': {} };
  writeFileSync(join(project, 'node_modules/.package-lock.json'), JSON.stringify({ packages }));
  return project;
}

test('a package that only names the Apache license gets its text', () => {
  const project = projectWith('Apache-2.0');
  completeNpmLicenses(project);
  expect(readFileSync(join(project, 'node_modules/bare/LICENSE'), 'utf8')).toContain('Apache License');
});

test('a package that lacks the text of another license fails the build', () => {
  expect(() => completeNpmLicenses(projectWith('MIT'))).toThrow('node_modules/bare has no license file');
});
