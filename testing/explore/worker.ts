/** The entry point of an exploration's worker thread. */
import { explore, type ExploreOptions } from '../../runtime/explore/explore';
import { formatJunit } from '../../runtime/explore/report/junit';
import type { ExploreReport } from '../../runtime/explore/report/report';
import { formatReport } from '../../runtime/explore/report/text';
import { serveCalls } from '../thread/serve-calls';

/** What the thread does on request. */
export interface ExploreCalls {
  explore(options: ExploreOptions): Promise<ExploreReport & Record<'text' | 'junit', string>>;
}

serveCalls({
  async explore(options) {
    const report = await explore(options);
    return { ...report, text: formatReport(report), junit: formatJunit(report) };
  },
} satisfies ExploreCalls);
