/** The entry point of an exploration's worker thread. */
import { explore, type ExploreOptions } from './explore';
import { formatJunit } from './report/junit';
import type { ExploreReport } from './report/report';
import { formatReport } from './report/text';
import { serveCalls } from '../../base/node/thread/serve-calls';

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
