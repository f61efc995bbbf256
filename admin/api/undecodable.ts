/** Asks a cluster's API servers which stored objects they cannot decode. */
import type { DecodeFailure } from '../../apiserver/cacher';
import { CommandError } from '../../base/failure';
import { dataPaths, readClusterFile } from '../../setup/data-dir/data-directory';
import { contextNameOf } from '../../setup/machines/plan';
import { ControlClient } from './client';
import { findControlTarget, type TargetOptions } from './target';

/** The limit includes the connection, which a lost machine neither accepts nor refuses. */
const TIMEOUT_MS = 3_000;

/** What API servers know of objects that they cannot read, now or after a restart. */
export interface ObjectProblems {
  readonly failures: readonly DecodeFailure[];
  /** Each names an object that needs a removed encryption key, which a server still remembers. */
  readonly keyWarnings: readonly string[];
}

interface Report {
  readonly items: readonly DecodeFailure[];
  readonly keyWarning?: string;
}

/** Resolves with none if there is no API server to ask. */
export async function undecodableObjects(
  options: TargetOptions,
): Promise<readonly DecodeFailure[]> {
  return (await ask(options)).items;
}

/** Asks every API server, because each has its own encryption keys, and some may be down. */
export async function objectProblems(dataDir: string): Promise<ObjectProblems> {
  const reports = await Promise.all(targetsOf(dataDir).map(ask));
  const byKey = new Map(reports.flatMap(({ items }) => items.map((item) => [item.key, item])));
  const keyWarnings = new Set(reports.flatMap(({ keyWarning }) => keyWarning ?? []));
  return { failures: [...byKey.values()], keyWarnings: [...keyWarnings] };
}

function targetsOf(dataDir: string): readonly TargetOptions[] {
  const cluster = readClusterFile(dataPaths(dataDir));
  try {
    const contexts = cluster?.machines
      ? cluster.members.map(contextNameOf)
      : findControlTarget({ dataDir }).backendContexts;
    return contexts.length === 0
      ? [{ dataDir }]
      : contexts.map((context) => ({ dataDir, context }));
  } catch (error) {
    if (error instanceof CommandError) return [];
    throw error;
  }
}

async function ask(options: TargetOptions): Promise<Report> {
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  let client: ControlClient | undefined;
  try {
    client = new ControlClient(findControlTarget(options));
    return await client.call<Report>('GET', 'undecodable', { signal });
  } catch (error) {
    if (error instanceof CommandError || signal.aborted) return { items: [] };
    throw error;
  } finally {
    client?.close();
  }
}
