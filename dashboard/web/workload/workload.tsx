import type { JSX } from 'preact';
import type { WorkloadPage } from '../../protocol/pages.ts';
import { ActivityCard } from '../object/activity.tsx';
import { Frame, type ViewProps } from '../object/frame.tsx';
import { Hooks } from '../object/hooks.tsx';
import { PodsCard } from './pods.tsx';
import { Diff, History } from './revisions.tsx';
import { Steps } from './steps.tsx';

export const WorkloadView = ({ page, isLive }: ViewProps<WorkloadPage>): JSX.Element => (
  <Frame
    {...{ page, isLive }}
    wide={page.steps.length > 0 && <Steps page={page} />}
    side={
      <>
        <Diff revisions={page.revisions} />
        <ActivityCard activity={page.activity} />
      </>
    }
  >
    <PodsCard pods={page.pods} />
    <Hooks hooks={page.hooks} />
    <History revisions={page.revisions} />
  </Frame>
);
