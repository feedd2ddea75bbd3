/** The pages that tell a user what to type or apply. */
import { globSync } from 'node:fs';
import { ROOT } from '../../support/commands.ts';

const FOR_CONTRIBUTORS = /^docs\/(architecture|devstack|workflow-versions|write-protocol)\.md$/;

export const USER_PAGES: readonly string[] = globSync(['README.md', 'docs/*.md', 'docs/guides/*.md'], { cwd: ROOT })
  .filter((path) => !FOR_CONTRIBUTORS.test(path))
  .sort();
