/** The dashboard's view of a crash loop, from a real kubelet, for a user with the role `view`. */
import { expect, onTestFinished, test } from 'vitest';
import { streamPage } from '../../apps/dashboard/pages/stream.ts';
import { applyPatch } from '../../apps/dashboard/protocol/merge-patch.ts';
import type { PageState } from '../../apps/dashboard/protocol/page-state.ts';
import type { TroubledPod } from '../../apps/dashboard/protocol/pages.ts';
import { DEFAULT_BUSYBOX_IMAGE } from '../../core/pods/busybox.ts';
import { createKubernetesClient } from '../../kubernetes/client.ts';
import { gameWorkload } from '../../tools/devstack/arena/workload.ts';
import { createUser } from '../integration/dashboard/browser-fixture.ts';
import type { RealNodes } from './fixture.ts';

export function testCrashLog(cluster: RealNodes): void {
  test('a page has the exit code and the last log lines of a crashing container', async ({ signal }) => {
    const command = ['sh', '-c', 'seq 100; echo "the world is corrupt"; exit 3'];
    await cluster.apply(gameWorkload('crashing', { container: { image: DEFAULT_BUSYBOX_IMAGE, command } }));
    const { kubeconfig } = await createUser(cluster.stack, 'reader', { roles: ['view'], namespace: 'default' });
    const client = createKubernetesClient({ kubeconfigPath: kubeconfig });
    onTestFinished(() => client.close());
    const query = new URLSearchParams({ kind: 'GameDeployment', namespace: 'default', name: 'crashing' });
    let state: PageState = {};
    let pod: TroubledPod | undefined;
    for await (const event of streamPage({ client }, query, signal)) {
      state = event.type === 'snapshot' ? event.state : (applyPatch(state, event.patch) as PageState);
      pod = state.content?.type === 'workload' ? state.content.troubledPods[0] : undefined;
      if (pod?.reason === 'CrashLoopBackOff' && pod.log?.state === 'ready') break;
    }
    const lines = [...Array.from({ length: 39 }, (_, index) => index + 62), 'the world is corrupt'];
    expect(pod).toMatchObject({
      message: expect.stringContaining('restarting failed container'),
      container: { name: 'game', exit: 'Exit code 3 (Error)' },
      isPreviousLog: true,
      log: { data: { text: lines.join('\n') } },
    });
  });
}
