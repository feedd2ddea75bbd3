/** Chromium, and dashboards that run with the tokens of ServiceAccounts, so that no test acts as an administrator. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, BrowserContextOptions } from 'playwright-core';
import { afterAll, beforeAll } from 'vitest';
import { parse } from 'yaml';
import { type PolicyRule, rule } from '../../../deploy/manifests/rbac.ts';
import { launchChromium } from '../../../tools/devstack/chromium.ts';
import { type Dashboard, startDashboard } from '../../../tools/devstack/dashboard.ts';
import type { Devstack } from '../../../tools/devstack/stack.ts';
import { type OpenPage, openPage } from '../../support/browser.ts';
import { commandsFor } from '../../support/commands.ts';
import { listOf } from '../release/fixture.ts';

const RBAC = 'rbac.authorization.k8s.io';

export interface Access {
  /** Names of ClusterRoles. */
  roles?: string[];
  rules?: PolicyRule[];
  /** The access is limited to this namespace, which is also that of the kubeconfig. */
  namespace?: string;
}

/** Listed one by one, because the aggregation into `view` and `edit` takes a moment. */
export const VIEWER: Access = { roles: ['system:aggregate-to-view', 'holdfast-view'] };
export const EDITOR: Access = {
  roles: ['system:aggregate-to-view', 'holdfast-view', 'holdfast-edit'],
  rules: [rule('apps', ['deployments'], ['patch'])],
};

export interface User {
  /** As the API server knows it. */
  name: string;
  kubeconfig: string;
  /** Flags for the user's dashboard. */
  args?: string[];
}

export async function createUser(stack: Devstack, name: string, access: Access): Promise<User> {
  const { roles = [], rules, namespace } = access;
  const { apply, kubectl } = commandsFor(stack.env);
  const bind = (role: string): object => ({
    apiVersion: `${RBAC}/v1`,
    kind: namespace === undefined ? 'ClusterRoleBinding' : 'RoleBinding',
    metadata: { name: `${name}-${role}`, namespace },
    roleRef: { apiGroup: RBAC, kind: 'ClusterRole', name: role },
    subjects: [{ kind: 'ServiceAccount', namespace: 'default', name }],
  });
  const own = rules ? [{ apiVersion: `${RBAC}/v1`, kind: 'ClusterRole', metadata: { name }, rules }, bind(name)] : [];
  const account = { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { namespace: 'default', name } };
  await apply(listOf([account, ...own, ...roles.map(bind)]));
  const config = parse(readFileSync(stack.kubeconfig, 'utf8'));
  config.users[0].user.token = (await kubectl('create', 'token', name, '--namespace=default')).trim();
  config.contexts[0].context.namespace = namespace ?? 'default';
  const kubeconfig = join(stack.dir, `${name}.kubeconfig`);
  writeFileSync(kubeconfig, JSON.stringify(config));
  return { name: `system:serviceaccount:default:${name}`, kubeconfig };
}

export interface UserDashboard extends Dashboard {
  user: string;
  /** Call it in a test. */
  open(path: string, options?: BrowserContextOptions): Promise<OpenPage>;
}

/** Call it in a `describe` block. The dashboards that the result starts are stopped after the last test. */
export function useDashboards(): (user: User) => Promise<UserDashboard> {
  let browser: Browser;
  const dashboards: Dashboard[] = [];
  beforeAll(async () => {
    browser = await launchChromium();
  });
  afterAll(() => Promise.all([browser?.close(), ...dashboards.map((each) => each.stop())]));
  return async ({ name, kubeconfig, args }) => {
    const dashboard = await startDashboard({ kubeconfig, args });
    dashboards.push(dashboard);
    return { ...dashboard, user: name, open: (path, options) => openPage(browser, dashboard.urlOf(path), options) };
  };
}
