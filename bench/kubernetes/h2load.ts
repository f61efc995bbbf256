/** Runs h2load, the load generator of nghttp2, and reads its summary. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { ApiTarget } from '../harness/api-cluster';

/** One kind of request, repeated. */
export interface Load {
  readonly path: string;
  readonly connections: number;
  /** Requests in flight on each connection. */
  readonly streams: number;
  /** A JSON file to POST; without it the method is GET. */
  readonly bodyFile?: string;
}

/** When a run ends. */
export type Amount = { readonly seconds: number } | { readonly requests: number };

/** What a run completed. */
export interface Run {
  readonly requests: number;
  readonly seconds: number;
}

/** Applies a load. */
export async function runH2load(target: ApiTarget, load: Load, amount: Amount): Promise<Run> {
  const flags = [
    'seconds' in amount
      ? `--duration=${Math.ceil(amount.seconds * 1_000)}ms`
      : `--requests=${amount.requests}`,
    `--clients=${load.connections}`,
    `--max-concurrent-streams=${load.streams}`,
    `--header=authorization: Bearer ${target.token}`,
  ];
  if (load.bodyFile !== undefined) {
    flags.push(`--data=${load.bodyFile}`, '--header=content-type: application/json');
  }
  const startMs = performance.now();
  const { stdout } = await promisify(execFile)('h2load', [...flags, target.url + load.path]);
  const seconds = 'seconds' in amount ? amount.seconds : (performance.now() - startMs) / 1_000;
  return { requests: completedRequests(stdout), seconds };
}

/** Reads h2load's output. Throws if a request failed, since errors are cheaper than successes. */
export function completedRequests(output: string): number {
  const count = Number(/ (\d+) succeeded, 0 failed, 0 errored/.exec(output)?.[1] ?? 0);
  if (count === 0 || !output.includes(' 0 3xx, 0 4xx, 0 5xx')) {
    throw new Error(`h2load reported failed requests, or none at all:\n${output}`);
  }
  return count;
}
