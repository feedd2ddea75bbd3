/** Applies and runs unmodified manifests written for the BCS operators. */

import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse } from 'yaml';
import { readResult } from '../../../core/util/run-result.ts';
import type { HookRun } from '../../../crds/hook-run.ts';
import { NAMESPACE } from '../../support/test-cluster.ts';
import { HookFixture } from './fixture.ts';

const fileOf = (name: string) => fileURLToPath(new URL(`inputs/${name}`, import.meta.url));

let fixture: HookFixture;

beforeAll(async () => {
  fixture = await HookFixture.open();
});

afterAll(() => fixture.close());

test.each(['podip.yaml', 'web.yaml'])('accepts the HookTemplate %s without pruning any field', async (file) => {
  const written = await fixture.kubectl('apply', '-f', fileOf(file), '-o', 'yaml');
  const { spec } = parse(readFileSync(fileOf(file), 'utf8')) as { spec: object };
  expect(parse(written)).toMatchObject({ spec });
});

test('terminates a HookRun with spec.terminate without measuring, and keeps the result of a finished one', async () => {
  const manifest = parse(readFileSync(fileOf('hookrun.yaml'), 'utf8')) as HookRun;
  const { name } = manifest.metadata;
  await fixture.kubectl('apply', '-f', fileOf('hookrun.yaml'));
  expect(await readResult(await fixture.wake(name, 'added'))).toMatchObject({ phase: 'Terminated' });
  expect((await fixture.read(name)).status?.metricResults).toMatchObject([{ name: 'webtest', phase: 'Skipped' }]);
  // Restore the status that the BCS operator wrote.
  const path = `/apis/tkex.tencent.com/v1alpha1/namespaces/${NAMESPACE}/hookruns/${name}/status`;
  const status = { finishedAt: null, message: null, metric: null, ...manifest.status };
  const { body } = await fixture.stack.api('PATCH', path, { status });
  expect(await readResult(await fixture.wake(name, 'resync'))).toMatchObject({ phase: 'Failed' });
  expect(await fixture.read(name)).toEqual(body);
});
