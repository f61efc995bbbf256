/**
 * `npm run bench -- api`: the API server as users run it, three replicas behind it, in parts that
 * can be run alone. A part is a function that starts what it needs and prints its own lines.
 */
import { cpus } from 'node:os';
import { benchCustom } from './custom';
import { benchDefinitions } from './definitions';
import { benchFairness } from './fairness';
import { benchGrowth } from './growth';
import { benchIdle } from './idle';
import { benchInspection } from './inspection';
import { benchList } from './lists';
import type { ApiBenchOptions } from './options';
import { benchNamespace } from './namespaces';
import { benchRequestLog } from './request-log';
import { benchCreate, benchGet } from './requests';
import { benchStart } from './start';
import { benchWatch, benchWatchSelectors } from './watches';

/** The parts by name, in the order in which they run. */
export const API_PARTS = {
  start: benchStart,
  idle: benchIdle,
  create: benchCreate,
  get: benchGet,
  list: benchList,
  growth: benchGrowth,
  watch: benchWatch,
  'watch-selectors': benchWatchSelectors,
  namespace: benchNamespace,
  fairness: benchFairness,
  custom: benchCustom,
  definitions: benchDefinitions,
  'request-log': benchRequestLog,
  inspection: benchInspection,
} as const satisfies Record<string, (options: ApiBenchOptions) => Promise<void>>;

/** Runs parts, one after the other. */
export async function benchApi(
  parts: readonly (keyof typeof API_PARTS)[],
  options: ApiBenchOptions,
): Promise<void> {
  const { length } = cpus();
  console.log(`api: TLS on loopback, 3 replicas; ${String(length)} CPUs, Node ${process.version}`);
  for (const part of parts) {
    console.log(`\n${part}`);
    await API_PARTS[part](options);
  }
}
