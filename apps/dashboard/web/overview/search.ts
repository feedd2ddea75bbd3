/** Searches the rows of the overview, by what they show and by kubectl's label selectors. */
import { describePlayers, matchesLabelSelector, parseRequirement, type Row } from '../../protocol/pages.ts';

/** A word, or `key in (a, b)`. */
const TERM = /[^\s,]+\s+(?:not)?in\s*\([^)]*\)|[^\s,]+/g;

const toTerms = (text: string): string[] =>
  text
    .toLowerCase()
    .replace(/ ?(!=|==?) ?/g, '$1')
    .match(TERM) ?? [];

function textOf(row: Row): string {
  const { kind, namespace, name, status, position, progress, claims, players, detail, images = [], release } = row;
  return [
    ...[`${namespace}/${name}`, kind, kind === 'ComputeNode' && 'VM', `in ${namespace}`],
    ...[status.label, status.reason, status.message, position, claims, detail, ...images],
    progress && `${progress.done} of ${progress.total} ${progress.unit}`,
    players && describePlayers(players),
    release && `Release ${release}`,
  ]
    .filter(Boolean)
    .join(' ')
    .toLowerCase();
}

/** Every term must match, in any case. */
export function createSearch(search: string): (row: Row) => boolean {
  const terms = toTerms(search).map((term) => {
    // A term that ends in `=` is still being typed.
    const requirement = term.endsWith('=') ? undefined : parseRequirement(term);
    return { term, selector: requirement && requirement.operator !== 'Exists' && { matchExpressions: [requirement] } };
  });
  if (terms.length === 0) return () => true;
  return (row) => {
    const text = textOf(row);
    const labels = Object.entries(row.labels ?? {}).map(([key, value]) => [key.toLowerCase(), value.toLowerCase()]);
    return terms.every(({ term, selector }) =>
      selector
        ? // A guard's row shows a selector. There too, `team=core` must not match `team=core-ops`.
          matchesLabelSelector(selector, Object.fromEntries(labels)) || toTerms(text).includes(term)
        : text.includes(term) || labels.some((label) => label.join('=').includes(term)),
    );
  };
}
