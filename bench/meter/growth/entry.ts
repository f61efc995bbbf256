/** The process of one trial, so that a deadline can end it, and a library has a heap of its own. */
import { GROWTH_PARTS, type Trial } from './parts';

/** The argument of the process, as JSON. */
export interface Order {
  readonly part: keyof typeof GROWTH_PARTS;
  readonly index: number;
  readonly command: string;
  readonly jobs: readonly string[];
}

const { part, index, command, jobs } = JSON.parse(String(process.argv[2])) as Order;
process.once('disconnect', () => process.exit(1));
void (GROWTH_PARTS[part][index] as Trial)
  .run(command, jobs, (report) => process.send?.(report))
  .then(() => process.exit());
