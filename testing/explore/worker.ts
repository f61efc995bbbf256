/** The entry point of an exploration's worker thread. */
import { explore, type ExploreOptions } from './explore';
import { exitCodeFor } from './report/exit-code';
import { formatJunit } from './report/junit';
import type { ExploreReport } from './report/report';
import { formatReport } from './report/text';
import { serveCalls } from '../../base/node/thread/serve-calls';

/** What the thread does on request. */
export interface ExploreCalls {
  explore(
    options: ExploreOptions,
  ): Promise<ExploreReport & Record<'text' | 'junit', string> & { exitCode: 0 | 1 | 2 }>;
}

serveCalls({
  async explore(options) {
    const report = await explore(options);
    const exitCode = exitCodeFor(report);
    return { ...report, text: formatReport(report), junit: formatJunit(report), exitCode };
  },
} satisfies ExploreCalls);
