/** Checks every command and YAML fragment of a page. */
import { findFragments, findScripts } from './code-blocks.ts';
import { checkFragment } from './fragment.ts';
import { checkScript } from './script.ts';

/** Each problem begins with the line of its block. */
export async function checkPage(page: string): Promise<string[]> {
  const problems: string[] = [];
  const functions = new Map<string, string[]>();
  const report = (line: number, found: string[]) => problems.push(...found.map((each) => `line ${line}: ${each}`));
  for (const { line, text } of findScripts(page)) report(line, await checkScript(text, functions));
  for (const { line, text } of findFragments(page)) report(line, checkFragment(text));
  return problems;
}
