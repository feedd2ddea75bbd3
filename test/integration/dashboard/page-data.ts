/** Reads what a dashboard streams to a page, without a browser. */
import { onTestFinished } from 'vitest';
import { type PageEvent, STREAM_PATH } from '../../../apps/dashboard/protocol/api.ts';
import { applyPatch } from '../../../apps/dashboard/protocol/merge-patch.ts';
import type { PageState } from '../../../apps/dashboard/protocol/page-state.ts';
import type { TargetKey } from '../../../apps/dashboard/protocol/pages.ts';
import type { WorkloadPage } from '../../../apps/dashboard/protocol/workload-page.ts';
import type { Dashboard } from '../../../tools/devstack/dashboard.ts';

/** Returns a function that gives the page's latest data. The stream ends with the test. */
export async function followWorkloadPage(
  { origin, token }: Dashboard,
  key: TargetKey,
): Promise<() => WorkloadPage | undefined> {
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const options = { headers: { authorization: `Bearer ${token}` }, signal: stop.signal };
  const response = await fetch(`${origin}${STREAM_PATH}?${new URLSearchParams({ ...key })}`, options);
  let state: PageState = {};
  let rest = '';
  const write = (chunk: string): void => {
    const lines = (rest + chunk).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines.filter((each) => each.startsWith('data:'))) {
      const event: PageEvent = JSON.parse(line.slice('data:'.length));
      state = event.type === 'snapshot' ? event.state : (applyPatch(state, event.patch) as PageState);
    }
  };
  const stream = response.body!.pipeThrough(new TextDecoderStream());
  // The abort rejects it. After any other failure, the test waits in vain for the next data.
  stream.pipeTo(new WritableStream({ write })).catch(() => {});
  return () => (state.content?.type === 'workload' ? state.content : undefined);
}
