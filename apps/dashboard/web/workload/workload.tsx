import type { JSX } from 'preact';
import type { WorkloadPage } from '../../protocol/workload-page.ts';
import { useControls } from '../object/actions.tsx';
import { ActivityCard } from '../object/activity.tsx';
import { TroubledPods, Warnings } from '../object/diagnosis.tsx';
import { Frame, type ViewProps } from '../object/frame.tsx';
import { Hooks } from '../object/hooks.tsx';
import { WorldsCard } from '../object/worlds.tsx';
import { PlayerWaitCard } from './player-wait.tsx';
import { PodsCard } from './pods.tsx';
import { Diff, History } from './revisions.tsx';
import { Steps } from './steps.tsx';

export function WorkloadView({ page, isLive }: ViewProps<WorkloadPage>): JSX.Element {
  const controls = useControls(page, isLive);
  const hooks = <Hooks key="hooks" hooks={page.hooks} />;
  const pods = <PodsCard key="pods" pods={page.pods} controls={page.mayRestartPods ? controls : undefined} />;
  const hasFailedHook = page.hooks.state === 'ready' && page.hooks.data[0]?.badge.tone === 'failed';
  return (
    <Frame
      {...{ page, controls }}
      wide={
        <>
          <PlayerWaitCard wait={page.playerWait} />
          <TroubledPods pods={page.troubledPods} />
          {page.steps.length > 0 && <Steps page={page} />}
        </>
      }
      side={
        <>
          <Diff revisions={page.revisions} />
          <ActivityCard activity={page.activity} />
        </>
      }
    >
      {hasFailedHook && page.status.tone === 'failed' ? [hooks, pods] : [pods, hooks]}
      <Warnings warnings={page.warnings} />
      <WorldsCard worlds={page.worlds} controls={page.mayEdit ? controls : undefined} />
      <History revisions={page.revisions} controls={page.mayEdit ? controls : undefined} />
    </Frame>
  );
}
