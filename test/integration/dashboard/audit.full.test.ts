/** A team reads its own audit with the role `edit` and no route to Temporal, in the CLI and in the dashboard. */
import { TypedSearchAttributes } from '@temporalio/common';
import { beforeAll, describe, expect, test } from 'vitest';
import type { AuditEntry } from '../../../core/audit/entry.ts';
import { quote } from '../../../core/audit/text.ts';
import { HOLDFAST_API_VERSION } from '../../../crds/api.ts';
import type { Command } from '../../../crds/command.ts';
import { CHROMIUM } from '../../../tools/devstack/chromium.ts';
import { findPorts } from '../../../tools/devstack/ports.ts';
import { workloadAttribute } from '../../../workflows/search-attributes.ts';
import { NO_PROBLEMS } from '../../support/browser.ts';
import { type Commands, commandsFor } from '../../support/commands.ts';
import { eventually } from '../../support/eventually.ts';
import { useOperator } from '../../support/operator.ts';
import { describeWith } from '../../support/prerequisites.ts';
import { listOf } from '../release/fixture.ts';
import { gameDeployment } from '../workers/installation.ts';
import { createUser, type User, useDashboards } from './browser-fixture.ts';
import { pathOf } from './canaries.ts';
import { button, expectAccessible, region, untilText } from './page-parts.ts';

const REASON = '<img src=x> [a](b) \u001b[2J\u202eend';
const SHOWN_REASON = '<img src=x> [a](b) [2J end';
const LOBBY = 'gamedeployment/default/lobby';
/** With their details, they need two pages. */
const RECORDS = 12;

describe("a team's audit", () => {
  const cluster = useOperator({}, 'gamedeployments,commands');
  let team: User & Commands;
  let stranger: User & Commands;
  let viewer: User & Commands;

  async function logIn(name: string, role: string, namespace: string): Promise<User & Commands> {
    const user = await createUser(cluster.stack, name, { roles: [role], namespace });
    const TEMPORAL_ADDRESS = `127.0.0.1:${(await findPorts(['closed'])).closed}`;
    return { ...commandsFor({ ...cluster.stack.env, KUBECONFIG: user.kubeconfig, TEMPORAL_ADDRESS }), ...user };
  }
  const entriesOf = async (user: Commands, ...args: string[]): Promise<AuditEntry[]> =>
    JSON.parse(await user.holdfast('audit', ...args, '-o', 'json')).entries;
  const listAudits = async (): Promise<Command[]> =>
    JSON.parse(await cluster.kubectl('get', 'commands', '-A', '-o', 'json')).items.filter(
      ({ spec }: Command) => spec.audit,
    );
  const record = (workflowId: string, owner: string, staticDetails = '') =>
    cluster.temporal.workflow.start('auditRecord', {
      ...{ workflowId, taskQueue: 'none', staticSummary: `stopped: ${quote(REASON)}`, staticDetails },
      typedSearchAttributes: new TypedSearchAttributes([{ key: workloadAttribute, value: owner }]),
      args: [{ stop: { players: 7, reason: REASON } }],
    });
  const anAudit = (name: string, { name: user }: User, target = 'default') => ({
    ...{ apiVersion: HOLDFAST_API_VERSION, kind: 'Command', metadata: { name } },
    spec: {
      target: { kind: 'Namespace', name: target },
      verb: 'audit',
      audit: {},
      user,
      notAfter: '2100-01-01T00:00:00Z',
    },
  });

  beforeAll(async () => {
    await cluster.kubectl('create', 'namespace', 'other');
    team = await logIn('team', 'edit', 'default');
    stranger = await logIn('stranger', 'edit', 'other');
    viewer = await logIn('viewer', 'view', 'default');
    await cluster.apply(gameDeployment('lobby', 'game:1'));
    await cluster.waitFor('gamedeployment/lobby', 'Ready');
    await cluster.apply(gameDeployment('lobby', 'game:2', { canary: { steps: [{ partition: 2 }, { pause: {} }] } }));
    await cluster.waitFor('gamedeployment/lobby', 'Paused');
    for (let index = 0; index < RECORDS; index++)
      await record(`pod/default/zone-${index}/a`, LOBBY, `a${' '.repeat(15_000)}b`);
    await record('pod/other/secret/a', LOBBY);
    await record('pod/default/gone-0/a', 'gamedeployment/other/lobby');
    await eventually(
      'Temporal lists the records',
      () => cluster.temporal.workflow.count("WorkflowType = 'auditRecord'"),
      {
        until: ({ count }) => count === RECORDS + 2,
      },
    );
  });

  test('has the same entries as Temporal, and none of another namespace', async () => {
    const entries = await entriesOf(team);
    expect(entries).toEqual(await entriesOf(cluster, '--via', 'temporal'));
    expect(entries.filter(({ type }) => type === 'Stop')).toHaveLength(RECORDS + 1);
    expect((await entriesOf(team, 'gd/lobby')).map(({ name }) => name)).not.toContain('secret');
    expect((await entriesOf(stranger)).map(({ name }) => name)).toEqual(['secret']);
    expect(await entriesOf(stranger, 'gd/lobby')).toEqual([]);
    expect(await entriesOf(team, '--pod', 'gone-0')).toMatchObject([
      { stop: { players: 7, reason: SHOWN_REASON.replace(') ', ')  ') } },
    ]);
    expect(await team.holdfast('audit', '--pod', 'gone-0')).toContain(`pod/gone-0   stopped: \`${SHOWN_REASON}\``);
  });

  test('needs the verb audit in that namespace', async () => {
    const refused = async (user: Commands, ...args: string[]) => (await user.tryHoldfast('audit', ...args)).stderr;
    expect(await refused(stranger, '-n', 'default')).toMatch(/not created.*cannot be read directly/s);
    await cluster.kubectl('create', 'role', 'sender', '--verb=create', '--resource=commands.holdfast.dev');
    await cluster.kubectl('create', 'rolebinding', 'sender', '--role=sender', '--serviceaccount=default:viewer');
    expect(await refused(viewer)).toContain('lacks the RBAC verb audit on namespaces/default');
    expect(await refused(team, '-A', '--via', 'kubernetes')).toContain('-A cannot be used');
    await expect(stranger.apply(anAudit('peek', stranger))).rejects.toThrow("the Command's own namespace");
  });

  test('a flood is refused, holds up neither an abort nor another team, and leaves nothing behind', async () => {
    await team.apply(listOf(Array.from({ length: 30 }, (_, index) => anAudit(`flood-${index}`, team))));
    const [audits, entries] = await Promise.all([
      eventually('audits are refused', listAudits, {
        until: (all) => all.some(({ status }) => status?.reason === 'TooManyAudits'),
      }),
      entriesOf(stranger),
      team.holdfast('abort', 'gd/lobby', '--reason', REASON),
    ]);
    expect(
      audits.filter(({ metadata, status }) => metadata.namespace === 'default' && status?.phase === 'Pending').length,
    ).toBeLessThanOrEqual(4);
    expect(entries).toHaveLength(1);
    const { commands } = JSON.parse(await team.holdfast('get', 'gd/lobby', '-o', 'json'));
    expect(commands).toMatchObject([{ verb: 'abort' }]);
    await expect.poll(listAudits).toEqual([]);
  });

  describeWith([CHROMIUM], 'in the dashboard', () => {
    const startFor = useDashboards();

    test("the object's page shows users' text as text, and pages on", async () => {
      const { page, problems } = await (await startFor(team)).open(pathOf('lobby'));
      const card = region(page, 'Audit');
      await button(card, 'Last day').click();
      await untilText(card, `stopped: ${SHOWN_REASON}`);
      await button(card, 'Show later entries').click();
      await untilText(card, `abort by ${team.name} (verified): ${SHOWN_REASON}`);
      expect(await card.getByRole('row').filter({ hasText: 'stopped:' }).count()).toBe(RECORDS);
      expect(await card.locator('img, a').count()).toBe(0);
      await expectAccessible(page);
      expect(problems).toEqual(NO_PROBLEMS);
    });
  });
});
