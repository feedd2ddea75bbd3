import { expect, test } from 'vitest';
import { CORDONED_NODES } from '../support/shared-stack.ts';
import { findSharedNodeChanges } from './node-changes.ts';

const SINCE = '2026-01-01T10:00:00Z';
const aPatch = ({ name = 'node-1', resource = 'nodes', userAgent = 'kubectl', at = SINCE, query = '' }) => ({
  ...{ auditID: name, stage: 'ResponseComplete', verb: 'patch', userAgent, requestURI: `/${name}${query}` },
  ...{ objectRef: { resource, name }, responseStatus: { code: 200 }, requestObject: { status: {} } },
  ...{ requestReceivedTimestamp: at, stageTimestamp: at },
});

test.each([
  ["a test's change of a schedulable node", {}, ['patch node-1 {"status":{}}']],
  ['a reserved node', { name: CORDONED_NODES.GameDeployment }, []],
  ["the kubelet's write", { userAgent: 'kwok/v0.7.0' }, []],
  ['the setup', { at: '2026-01-01T09:59:59Z' }, []],
  ['a dry run', { query: '?dryRun=All' }, []],
  ['a pod', { resource: 'pods' }, []],
])('%s', (_name, write, want) => {
  expect(findSharedNodeChanges([aPatch(write)], Date.parse(SINCE))).toEqual(want);
});
