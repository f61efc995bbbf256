/** Asks a cluster's API server which stored objects it cannot decode. */
import type { DecodeFailure } from '../../apiserver/cacher';
import { CommandError } from '../../base/failure';
import { ControlClient } from './client';
import { findControlTarget, type TargetOptions } from './target';

const TIMEOUT_MS = 2_000;

/** Resolves with none if there is no API server to ask. */
export async function undecodableObjects(
  options: TargetOptions,
): Promise<readonly DecodeFailure[]> {
  let client: ControlClient | undefined;
  try {
    client = new ControlClient(findControlTarget(options));
    const { items } = await client.call<{ items: DecodeFailure[] }>('GET', 'undecodable', {
      idleTimeoutMs: TIMEOUT_MS,
    });
    return items;
  } catch (error) {
    if (error instanceof CommandError) return [];
    throw error;
  } finally {
    client?.close();
  }
}
