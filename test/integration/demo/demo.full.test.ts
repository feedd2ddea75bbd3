/** Runs the demo from start to finish, unattended, and resumed with the commands and the link that it prints. */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { userInfo } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterEach, expect, onTestFinished, test } from 'vitest';
import { CHROMIUM, launchChromium } from '../../../devstack/chromium.ts';
import { openPage } from '../../support/browser.ts';
import { eventually } from '../../support/eventually.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { sampled } from '../../support/tier.ts';

const ROOT = join(import.meta.dirname, '..', '..', '..');

/** The environment of a user whose shell points at another Temporal and another cluster. */
const USER_ENV = {
  ...process.env,
  // The Kubernetes and etcd that users get by default, not those that the other tests choose.
  DEVSTACK_KUBERNETES: '',
  DEVSTACK_ETCD: '',
  TEMPORAL_ADDRESS: '127.0.0.1:1',
  TEMPORAL_NAMESPACE: 'work',
  TEMPORAL_API_KEY: 'none',
  TEMPORAL_TLS_SERVER_NAME: 'work.example',
  TEMPORAL_CONFIG_FILE: '/does/not/exist.toml',
  TEMPORAL_PROFILE: 'work',
  KUBECONFIG: '/does/not/exist',
};

/** A demo process and its output so far. */
class Demo {
  readonly #child: ChildProcess;
  #output = '';
  readonly exited: Promise<number | null>;

  constructor(...args: string[]) {
    const entry = join('devstack', 'demo', 'main.ts');
    this.#child = spawn(process.execPath, ['--', entry, ...args], { cwd: ROOT, env: USER_ENV });
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream?.on('data', (chunk: Buffer) => {
        this.#output += chunk.toString();
      });
    }
    this.exited = new Promise((resolve) => this.#child.once('exit', resolve));
    running.add(this);
  }

  get lines(): string[] {
    return this.#output.split('\n');
  }

  /** Waits for the demo to offer its end, accepts, and expects success. */
  async finish(): Promise<void> {
    await this.waitForLine('Press Enter to stop everything');
    this.#child.stdin?.write('\n');
    expect(await this.exited, this.lines.slice(-30).join('\n')).toBe(0);
  }

  interrupt(): void {
    this.#child.kill('SIGINT');
  }

  async waitForUrl(text: string): Promise<string> {
    return /http:\S+/.exec(await this.waitForLine(text))?.[0] ?? '';
  }

  /** Waits for the first line that contains `text`. */
  async waitForLine(text: string): Promise<string> {
    const found = () => this.lines.find((line) => line.includes(text)) ?? { lastLines: this.lines.slice(-12) };
    const until = (value: unknown) => typeof value === 'string';
    return (await eventually(`the demo prints "${text}"`, found, { until })) as string;
  }
}

const running = new Set<Demo>();

afterEach(async () => {
  for (const demo of running) demo.interrupt();
  await Promise.all([...running].map((demo) => demo.exited));
  running.clear();
});

/** Pods at the new revision when the step began, as the live view showed them. */
function newPodsAt(demo: Demo, step: number): number {
  const line = demo.lines.find((each) => each.includes(`step ${step} |`)) ?? '';
  return Number(/new (\d+)/.exec(line)?.[1]);
}

/** Returns the rows of the summary table, one per step. */
const getSummaryRows = ({ lines }: Demo): string[] =>
  lines.slice(lines.findIndex((line) => line.startsWith('STEP ')) + 1).slice(0, 6);

const runInShell = (command: string) => promisify(execFile)('sh', ['-c', command], { cwd: ROOT, env: USER_ENV });

test('--yes completes the rollout unattended and exits with 0', async () => {
  const demo = new Demo('--yes');
  const dashboardUrl = await demo.waitForUrl('Dashboard: ');
  expect((await fetch(dashboardUrl)).headers.get('content-type')).toContain('text/html');
  expect(await demo.exited, demo.lines.slice(-30).join('\n')).toBe(0);
  await expect(fetch(dashboardUrl), 'the dashboard stops with the demo').rejects.toThrow('fetch failed');
  expect(getSummaryRows(demo).map((line) => line.split(/ {3,}/).slice(0, 3).join(' | '))).toEqual([
    '0 | partition 16 | done',
    '1 | pause until resumed | resumed',
    '2 | partition 10 | done',
    '3 | pause 5 s | elapsed',
    '4 | hook canary-healthy | done',
    '5 | all pods | done',
  ]);
  // The view polls, so it can miss any step but the pause that the demo waits for.
  expect(newPodsAt(demo, 1)).toBe(4);
});

const VARIANTS = {
  'the Deployment demo completes with the printed command': async () => {
    const demo = new Demo('deployment');
    await runInShell(await demo.waitForLine('npm run -s holdfast -- resume'));
    await demo.finish();
    expect(demo.lines).toContainEqual(expect.stringContaining('20 of 20 ready, 4 updated'));
  },

  'the release demo undoes the bad version and completes the good one': async () => {
    const demo = new Demo('release', '--yes');
    expect(await demo.exited, demo.lines.slice(-30).join('\n')).toBe(0);
    const rows = demo.lines.slice(demo.lines.findIndex((line) => line.includes('PODS THAT HAD 1.42')) + 1).slice(0, 5);
    const withoutTimes = rows.map((line) => line.split(/ {3,}/).toSpliced(4, 1).join(' | '));
    expect(withoutTimes).toEqual([
      'test | realm-test | 3 | 3 × 1.41 | 3 × 1.43',
      'beta | realm-beta | 0 | 3 × 1.41 | 3 × 1.43',
      'live | realm-1 | 0 | 3 × 1.41 | 3 × 1.43',
      'live | realm-2 | 0 | 3 × 1.41 | 3 × 1.43',
      'live | realm-3 | 0 | 3 × 1.41 | 3 × 1.43',
    ]);
    expect(demo.lines).toContainEqual(expect.stringMatching(/Most realms in an update at once: [12]\./));
  },

  'the release demo completes with the printed signal command': async () => {
    const demo = new Demo('release');
    await runInShell(await demo.waitForLine(' workflow signal '));
    await demo.finish();
    expect(demo.lines).toContainEqual(expect.stringContaining('1.43 passed all three in order'));
  },

  'the printed signal command resumes, and the summary names the user': async () => {
    const demo = new Demo();
    await runInShell(await demo.waitForLine(' workflow signal '));
    await demo.finish();
    const resumed = getSummaryRows(demo)[1] ?? '';
    expect(resumed).toMatch(/^1 +pause until resumed +resumed +/);
    expect(resumed.split(/ {3,}/)[3]).toBe(userInfo().username);
  },

  'the printed resume command works, and Ctrl-C cleans up': async () => {
    const demo = new Demo();
    await demo.waitForLine('The canary is paused');
    const command = (await demo.waitForLine('npm run -s holdfast -- resume')).trim();
    await runInShell(command);
    await demo.waitForLine('step 3 |');
    const manifest = /\S*hooktemplates.yaml/.exec(await demo.waitForLine('$ kubectl apply'))?.[0] ?? '';
    const dashboardUrl = await demo.waitForUrl('Dashboard: ');
    demo.interrupt();
    expect(await demo.exited).toBe(1);
    await expect(fetch(dashboardUrl)).rejects.toThrow('fetch failed');
    expect(existsSync(dirname(manifest))).toBe(false);
  },
};

test.each(sampled(Object.entries(VARIANTS)))('%s', (_, run) => run());

describeWith([CHROMIUM], 'in the dashboard', () => {
  test.each(
    sampled([
      { kind: 'gamedeployment', args: [], result: /^1 +pause until resumed +resumed +\S+ +[\d.]+ s$/ },
      { kind: 'deployment', args: ['deployment'], result: /20 of 20 ready, 20 updated/ },
      { kind: 'release', args: ['release'], result: /1.43 passed all three in order/ },
    ]),
  )('a click resumes the $kind', async ({ kind, args, result }) => {
    const demo = new Demo(...args);
    const url = await demo.waitForUrl(`/ns/default/${kind}/`);
    const browser = await launchChromium();
    onTestFinished(() => browser.close());
    const { page } = await openPage(browser, url);
    await page.getByRole('button', { name: 'Resume' }).click();
    await demo.finish();
    expect(demo.lines).toContainEqual(expect.stringMatching(result));
  });
});

test('--help prints the options', async () => {
  const { stdout } = await promisify(execFile)(process.execPath, ['--', 'devstack/demo/main.ts', '--help'], {
    cwd: ROOT,
  });
  expect(stdout).toContain('--yes');
});
