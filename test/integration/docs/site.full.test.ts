/** The manual's site, built and served from a copy of the working tree, and read in Chromium. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, globSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { type PreviewServer, preview } from 'vite';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { CHROMIUM, launchChromium } from '../../../tools/devstack/chromium.ts';
import { findPorts } from '../../../tools/devstack/ports.ts';
import { run } from '../../../tools/devstack/run.ts';
import { NO_PROBLEMS, openPage } from '../../support/browser.ts';
import { ROOT } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { describeWith } from '../../support/prerequisites.ts';

const BASE = '/holdfast/';
/** Without vitest's NODE_ENV, which would make a development build. */
const LOCAL = { ...process.env, NODE_ENV: undefined, GITHUB_REPOSITORY: undefined };
const ACTIONS = {
  GITHUB_SERVER_URL: 'https://git.example.com',
  GITHUB_REPOSITORY: 'games/holdfast',
  GITHUB_SHA: 'abc',
};
const PHONE = { viewport: { width: 375, height: 667 } };
const DESKTOP = { viewport: { width: 1280, height: 900 } };

/** What a newcomer types into the search, and the page that answers it. */
const QUESTIONS: [query: string, path: string][] = [
  ['rollout stuck', 'guides/troubleshooting.html'],
  ['update minecraft without kicking players', 'guides/helm-charts.html'],
  ['allocate a game server for a match', 'guides/match-servers.html'],
  ['automatic rollback of a failed canary', 'guides/canary.html'],
  ['canary for an existing deployment', 'guides/deployments.html'],
  ['live migrate a vm', 'guides/vm-migration.html'],
  ['install with helm', 'installing.html'],
  ['upgrade to a new version of holdfast', 'upgrading.html'],
  ['what happens if temporal is down', 'guides/operating.html'],
  ['pods not starting', 'guides/troubleshooting.html'],
  ['match servers', 'guides/match-servers.html'],
  ['production', 'production.html'],
  ['how to restore a VM', 'guides/vm-backups.html'],
  ['drain a node with players', 'guides/drains.html'],
  ['roll back a bad version', 'guides/canary.html'],
  ['canary with prometheus', 'guides/canary.html'],
  ['blue green', 'guides/traffic.html'],
  ['migrate from agones', 'guides/moving-from-agones.html'],
  ['import a vm from proxmox', 'guides/vm-images.html'],
  ['send slack notifications', 'guides/notifications.html'],
  ['who approved a rollout', 'guides/auditing.html'],
  ['can a disk be lost', 'promises.html'],
];

/** What VitePress would treat differently from GitHub. */
const SAMPLE = `<!-- Not shown, also with \`code\`. -->

# Sample

Text {{ args.x }} and <name>, code \`{{ args.y }} <pod>\` {a}

| Column |
| --- |
| {{ args.z }} <node> |

## 1. Blue/green: \`spec.fleet\` & more

## Twice

## Twice

[file](../examples/arena/fleet.yaml), [folder](../examples/arena), [page](../CONTRIBUTING.md#releasing)

\`\`\`mermaid
flowchart TB
  one --> two
\`\`\`
`;

describeWith([CHROMIUM], "the manual's site", () => {
  let checkout: string;
  let browser: Browser;
  let server: PreviewServer;
  let site: string;

  const build = (): Promise<string> =>
    run('npm', ['run', 'docs:build', '--', '--base', BASE], {
      cwd: checkout,
      env: { ...LOCAL, ...ACTIONS },
    });

  beforeAll(async () => {
    checkout = mkdtempSync(join(tmpdir(), 'holdfast-site-'));
    const files = await run('git', ['ls-files', '--cached', '--others', '--exclude-standard'], { cwd: ROOT });
    for (const file of files.trim().split('\n')) {
      if (existsSync(join(ROOT, file))) cpSync(join(ROOT, file), join(checkout, file));
    }
    symlinkSync(join(ROOT, 'node_modules'), join(checkout, 'node_modules'));
    writeFileSync(join(checkout, 'docs/sample.md'), SAMPLE);
    await build();
    const { port } = await findPorts(['port']);
    server = await preview({
      // Like GitHub Pages, it answers 404 for a missing file.
      appType: 'mpa',
      configFile: false,
      root: checkout,
      base: BASE,
      build: { outDir: 'out/site' },
      preview: { host: '127.0.0.1', port, strictPort: true },
    });
    site = `http://127.0.0.1:${port}${BASE}`;
    browser = await launchChromium();
  });
  afterAll(async () => {
    await Promise.all([browser?.close(), server?.close()]);
    rmSync(checkout, { recursive: true, force: true });
  });

  const titleOf = (page: Page) => page.locator('main h1').textContent();
  const hrefOf = (page: Page, name: string) =>
    page.locator('main').getByRole('link', { name, exact: true }).getAttribute('href');
  /** Until Vue has taken over the page, its buttons do nothing. */
  const hydrated = (page: Page) => page.waitForFunction(`document.querySelector('#app').__vue_app__ !== undefined`);

  test('a link to a missing page, heading, file or image fails the build', async () => {
    const page = join(checkout, 'docs/dead.md');
    writeFileSync(
      page,
      '# Dead\n\n[a](gone.md) [b](security.md#gone) [c](../core/gone.ts) ![d](gone.png) [e](#dead)\n',
    );
    onTestFinished(() => rmSync(page));
    const output = await build().then(() => 'the build passed', String);
    expect(output.match(/docs\/dead\.md: .*/g)).toEqual(
      ['docs/gone.md', 'docs/security.md#gone', 'core/gone.ts', 'docs/gone.png'].map(
        (target) => `docs/dead.md: dead link to ${target}`,
      ),
    );
  });

  test('text, anchors and links are those of GitHub', async () => {
    const { page } = await openPage(browser, `${site}sample.html`);
    const text = await page.locator('main').textContent();
    expect(text).toContain('Text {{ args.x }} and <name>, code {{ args.y }} <pod> {a}');
    expect(text).toContain('{{ args.z }} <node>');
    expect(text).not.toContain('Not shown');
    const anchors = await page.evaluate(`[...document.querySelectorAll('main h2')].map(({ id }) => id)`);
    expect(anchors).toEqual(['1-bluegreen-specfleet--more', 'twice', 'twice-1']);
    expect(await hrefOf(page, 'file')).toBe(
      'https://git.example.com/games/holdfast/blob/abc/examples/arena/fleet.yaml',
    );
    expect(await hrefOf(page, 'folder')).toBe(`${BASE}examples/arena/`);
    expect(await hrefOf(page, 'page')).toBe(`${BASE}project/contributing.html#releasing`);
  });

  test('every page fits a phone, draws its diagrams, links only to what exists and calls no other host', async () => {
    const built = join(checkout, 'out/site');
    const paths = globSync('**/*.html', { cwd: built }).filter((path) => path !== '404.html');
    const { page, problems } = await openPage(browser, site, PHONE);
    const anchors = new Set<string>();
    const links = new Set<string>();
    let diagrams = 0;
    for (const path of paths) {
      await page.goto(site + path);
      await hydrated(page);
      const wanted = readFileSync(join(built, path), 'utf8').split('class="diagram"').length - 1;
      const drawn = page.locator('.diagram > svg');
      await eventually(
        `${path} has its diagrams`,
        async () => problems.consoleErrors[0] ?? (await drawn.count()) === wanted,
      );
      diagrams += wanted;
      expect(problems, path).toEqual(NO_PROBLEMS);
      expect(await page.evaluate('document.documentElement.scrollWidth'), path).toBe(PHONE.viewport.width);
      const url = site + path.replace(/index\.html$/, '');
      const ids = await page.evaluate<string[]>(`[...document.querySelectorAll('[id]')].map(({ id }) => '#' + id)`);
      for (const hash of ['', ...ids]) anchors.add(url + hash);
      const hrefs = await page.evaluate<string[]>('[...document.links].map(({ href }) => href)');
      for (const href of hrefs) links.add(decodeURI(href).replace('index.html', ''));
    }
    const { origin } = new URL(site);
    expect([...links].filter((link) => link.startsWith(origin) && !anchors.has(link))).toEqual([]);
    const sources = globSync(['*.md', '{docs,examples,tools/bench}/**/*.md'], { cwd: checkout });
    const blocks = sources.flatMap((path) => readFileSync(join(checkout, path), 'utf8').match(/^ *```mermaid/gm) ?? []);
    expect({ pages: paths.length, diagrams }).toEqual({ pages: sources.length, diagrams: blocks.length });
  });

  test('a diagram follows the switch to the dark theme', async () => {
    const { page } = await openPage(browser, `${site}sample.html`, DESKTOP);
    const textColor = `getComputedStyle(document.querySelector('.diagram .nodeLabel')).color`;
    const brightness = async () => Number(/\d+/.exec(await page.evaluate<string>(textColor))?.[0]);
    await page.locator('.diagram > svg').waitFor();
    expect(await brightness()).toBeLessThan(100);
    await page.getByRole('switch').click();
    await expect.poll(brightness).toBeGreaterThan(150);
  });

  const TASKS = [
    { group: 'Game servers', link: 'Run match servers', path: 'guides/match-servers.html' },
    { link: 'Prepare for production', path: 'production.html' },
    { group: 'Virtual machines', link: 'Back up and restore a VM', path: 'guides/vm-backups.html' },
  ];

  test.each(TASKS)('"$link" is two clicks from the front page', async ({ link, path }) => {
    const { page } = await openPage(browser, site, PHONE);
    await page.locator('main').getByRole('link', { name: 'All pages' }).click();
    await expect.poll(() => titleOf(page)).toContain('All pages');
    await page.locator('main').getByRole('link', { name: link, exact: true }).click();
    await page.waitForURL(site + path);
  });

  test.each(TASKS)('"$link" is three clicks from another page, on a phone', async ({ group, link, path }) => {
    const { page, problems } = await openPage(browser, `${site}sample.html`, PHONE);
    await hydrated(page);
    await page.getByRole('button', { name: 'Menu' }).click();
    const sidebar = page.locator('.VPSidebar');
    if (group) await sidebar.getByRole('heading', { name: group }).click();
    await sidebar.getByRole('link', { name: link }).click();
    await page.waitForURL(site + path);
    await expect.poll(() => titleOf(page)).not.toContain('Sample');
    expect(problems).toEqual(NO_PROBLEMS);
  });

  test.each(QUESTIONS)('a search for "%s" has %s among its first three results', async (query, path) => {
    const { page, problems } = await openPage(browser, site, DESKTOP);
    onTestFinished(() => page.close());
    await hydrated(page);
    await page.getByRole('button', { name: 'Search' }).click();
    await page.getByRole('searchbox').fill(query);
    await page.locator('.results a').first().waitFor();
    const hrefs = await page.evaluate<string[]>(`[...document.querySelectorAll('.results a')].map(({ href }) => href)`);
    const pages = hrefs.slice(0, 3).map((href) => href.slice(site.length).split('#')[0]);
    expect(pages).toContain(path);
    await page.locator('.results a').nth(pages.indexOf(path)).click();
    await page.waitForURL(`${site}${path}#*`);
    expect(problems).toEqual(NO_PROBLEMS);
  });

  test('npm run docs serves the pages and the linked files on loopback, and shows an edit', async () => {
    const { port } = await findPorts(['port']);
    const options = { cwd: checkout, env: LOCAL, detached: true, stdio: 'ignore' } as const;
    const npm = spawn('npm', ['run', 'docs', '--', '--port', String(port)], options);
    const exited = once(npm, 'exit');
    onTestFinished(async () => void (await Promise.all([process.kill(-npm.pid!), exited])));
    const origin = `http://127.0.0.1:${port}`;
    await eventually('the server responds', async () => (await fetch(origin)).ok);

    const { page } = await openPage(browser, `${origin}/sample.html`);
    await page.locator('.diagram > svg').waitFor();
    const file = await fetch(`${origin}${await hrefOf(page, 'file')}`);
    expect(await file.text()).toBe(readFileSync(join(ROOT, 'examples/arena/fleet.yaml'), 'utf8'));
    writeFileSync(join(checkout, 'docs/sample.md'), '# Edited\n');
    await expect.poll(() => titleOf(page)).toContain('Edited');
  });
});
