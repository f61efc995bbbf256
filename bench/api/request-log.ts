/**
 * The request log's share of the CPU, on the cheapest request there is. It comes from a profile,
 * because the difference between two runs is smaller than their noise.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { Session, type Profiler } from 'node:inspector/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { randomUUID } from 'node:crypto';
import { RealClock, systemCode } from '../../base/node';
import { nullLogger } from '../../base/ports/logger';
import { SeededRandom } from '../../base/ports/random';
import { startMemoryServer } from '../../runtime/memory/start-memory-server';
import { runH2load } from '../kubernetes/h2load';
import type { ApiBenchOptions } from './options';

const LOAD = { path: '/api/v1/namespaces/default', connections: 4, streams: 4 };
const WARM_UP_REQUESTS = 10_000;

/** Profiles an in-memory server in this process. Needs h2load. */
export async function benchRequestLog({ seconds }: ApiBenchOptions): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'keelson-bench-'));
  const tokenFile = join(directory, 'tokens.csv');
  const token = randomUUID();
  writeFileSync(tokenFile, `${token},root,1,system:masters\n`);
  const context = { clock: new RealClock(), random: new SeededRandom(token), logger: nullLogger };
  const server = await startMemoryServer({ tokenFile }, context);
  const session = new Session();
  try {
    const target = { url: server.url, authority: '', token };
    await runH2load(target, LOAD, { requests: WARM_UP_REQUESTS });
    session.connect();
    await session.post('Profiler.enable');
    await session.post('Profiler.start');
    const { requests } = await runH2load(target, LOAD, { seconds });
    const { profile } = await session.post('Profiler.stop');
    console.log(`  share of the CPU in ${requests} GETs on an in-memory server`);
    console.log(`  request log: ${shareOf(profile, 'observation/request-log.js')}`);
    console.log(`  recording permissions: ${shareOf(profile, 'observation/permission-usage.js')}`);
    console.log(`  write statistics: ${shareOf(profile, 'inspection/write-stats.js')}`);
  } catch (error) {
    if (systemCode(error) !== 'ENOENT') throw error;
    console.log('  skipped: h2load is not on PATH');
  } finally {
    session.disconnect();
    await server.close();
    rmSync(directory, { recursive: true });
  }
}

/** The share of non-idle samples whose stack has a function of `file`. */
function shareOf({ nodes }: Profiler.Profile, file: string): string {
  const inside = new Set<number>();
  let hits = 0;
  let total = 0;
  // Parents come before their children.
  for (const { id, callFrame, hitCount = 0, children = [] } of nodes) {
    if (callFrame.functionName !== '(idle)') total += hitCount;
    if (!inside.has(id) && !callFrame.url.endsWith(`/control/${file}`)) continue;
    hits += hitCount;
    for (const child of children) inside.add(child);
  }
  return `${((100 * hits) / total).toFixed(1)} %`;
}
