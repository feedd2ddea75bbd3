/** Reads the pages' links as GitHub does, checks them, and gives each its address on the site. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import GithubSlugger from 'github-slugger';
import MarkdownIt, { type Token } from 'markdown-it';
import { PAGES, ROOT, read, routeOf } from './pages.ts';

const { GITHUB_SERVER_URL, GITHUB_REPOSITORY, GITHUB_SHA } = process.env;
/** Only GitHub Actions knows it. Elsewhere the site includes a copy of each file that a page links to. */
export const REPOSITORY_URL = GITHUB_REPOSITORY && `${GITHUB_SERVER_URL}/${GITHUB_REPOSITORY}`;

export interface Link {
  kind: 'page' | 'image' | 'file';
  /** Relative to the checkout. */
  path: string;
  /** Empty, or with its `#`. */
  hash: string;
}

export const parsePage = (page: string): Token[] => new MarkdownIt().parse(read(page), {});

export const textOf = (tokens: Token[] | null | undefined): string =>
  (tokens ?? []).map(({ content }) => content).join('');

/** Returns undefined for a token that is no link or image, and for a link to another host. */
export function linkOf(page: string, token: Token): Link | undefined {
  const url = token.attrGet('href') ?? token.attrGet('src');
  if (typeof url !== 'string' || URL.canParse(url)) return undefined;
  const [file = '', anchor] = decodeURI(url).split('#');
  const path = file === '' ? page : join(file.startsWith('/') ? '.' : dirname(page), file);
  const hash = anchor ? `#${anchor}` : '';
  if (token.type === 'image') return { kind: 'image', path, hash };
  // GitHub shows a folder with its README.
  const target = [path, join(path, 'README.md')].find((each) => PAGES.includes(each));
  return target === undefined ? { kind: 'file', path, hash } : { kind: 'page', path: target, hash };
}

export const linksOf = (page: string): Link[] =>
  parsePage(page)
    .flatMap(({ children }) => children ?? [])
    .flatMap((token) => linkOf(page, token) ?? []);

/** An address on the site starts with a slash, and VitePress adds the base path. */
export function urlOf({ kind, path, hash }: Link): string {
  if (kind === 'page') return `/${routeOf(path)}${hash}`;
  if (kind === 'image') return `/files/${path}`;
  if (REPOSITORY_URL) return `${REPOSITORY_URL}/blob/${GITHUB_SHA}/${path}${hash}`;
  // A browser shows a .txt file, but would download the others.
  return `/files/${join(path, '.')}.txt`;
}

function hashesOf(page: string): string[] {
  const slugger = new GithubSlugger();
  return parsePage(page)
    .filter((_, index, tokens) => tokens[index - 1]?.type === 'heading_open')
    .map(({ children }) => `#${slugger.slug(textOf(children))}`);
}

/** One line for each link to a missing file or heading. VitePress itself checks only that linked pages exist. */
export function findDeadLinks(): string[] {
  const hashes = new Map(PAGES.map((page) => [page, ['', ...hashesOf(page)]]));
  const isDead = ({ kind, path, hash }: Link): boolean =>
    kind === 'page' ? !hashes.get(path)?.includes(hash) : !existsSync(join(ROOT, path));
  return PAGES.flatMap((page) =>
    linksOf(page)
      .filter(isDead)
      .map(({ path, hash }) => `${page}: dead link to ${path}${hash}`),
  );
}
