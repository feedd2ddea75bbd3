/** What the server streams to a page. */

import type { GuardPage, OverviewPage, ProblemPage, ReleasePage, VmPage } from './pages.ts';
import type { WorkloadPage } from './workload-page.ts';

export interface PageState {
  user?: string;
  cluster?: string;
  /** Why the content may be out of date. */
  outage?: string;
  /** Absent while it loads. */
  content?: Content;
}

export type Content = ProblemPage | OverviewPage | WorkloadPage | ReleasePage | VmPage | GuardPage;
