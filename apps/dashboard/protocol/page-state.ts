/** What the server streams to a page. */

import type { Staleness } from '../../client/overview/types.ts';
import type { GuardPage, OverviewPage, ProblemPage, ReleasePage, VmPage } from './pages.ts';
import type { WorkloadPage } from './workload-page.ts';

export interface PageState {
  user?: string;
  cluster?: string;
  /** Why the content may be out of date. */
  outage?: string;
  /** Why no command can be delivered. */
  down?: Staleness;
  /** Absent while it loads. */
  content?: Content;
}

export type Content = ProblemPage | OverviewPage | WorkloadPage | ReleasePage | VmPage | GuardPage;
