/** Opens a store that belongs to the calling program. Each form loads only its own code. */
import { Module } from 'node:module';
import { join } from 'node:path';
import { runInThisContext } from 'node:vm';
import { isOptions } from '../../../base/arguments/check-fields';
import type * as Compiled from '../../../base/node/compiled-code';
import type * as Launcher from './member/launch-member';
import type * as Durable from './open-durable';
import type * as InMemory from './open-in-memory';
import type { MemoryStore } from './memory-store';
import {
  COMMON_RULES,
  type CommonOptions,
  type DurableOptions,
  type OpenStoreOptions,
} from './open-options';
import type { OpenedStore } from './opened-store';

const OWN_FILE = join('runtime', 'library', 'store', 'open-store.js');

let durable: typeof Durable | undefined;

/**
 * A store of this program, with the client of `connectStore`: in memory, durable in a `directory`,
 * `shared` with other processes, or replicated among `members`. It does not wait for a quorum;
 * `ready` does. Close it when done, or declare it with `await using`.
 */
export function openStore(options: DurableOptions): Promise<OpenedStore>;
export function openStore(
  options?: CommonOptions & { readonly directory?: never },
): Promise<MemoryStore>;
export function openStore(options?: OpenStoreOptions): Promise<OpenedStore>;
export async function openStore(options: OpenStoreOptions = {}): Promise<OpenedStore> {
  // Even an undefined `directory`, as from a variable that is not set, must not mean memory.
  const hasNoDirectory = isOptions(options) && !('directory' in options);
  if (hasNoDirectory && Object.keys(options).every((name) => name in COMMON_RULES)) {
    return (require('./open-in-memory') as typeof InMemory).openInMemory(options);
  }
  const given = options as DurableOptions;
  const { launchEarly, launchMember } = require('./member/launch-member') as typeof Launcher;
  if (durable !== undefined) return durable.openDurable(given, launchMember);
  return launchEarly(given, (launch) => loadDurable().openDurable(given, launch));
}

/** @internal The code of the forms with a directory. */
export function loadDurable(): typeof Durable {
  return (durable ??= requireDurable());
}

/** Uses the code cache, unless a bundler, a test runner or another runtime has loaded this file. */
function requireDurable(): typeof Durable {
  const isNode = !('Bun' in globalThis || 'Deno' in globalThis);
  const isOwnFile = isNode && module instanceof Module && module.filename.endsWith(OWN_FILE);
  // Vitest's contexts have a `Module` of their own.
  if (!isOwnFile || runInThisContext('Object') !== Object) {
    return require('./open-durable') as typeof Durable;
  }
  const { runWithCompiledCode } = require('../../../base/node/compiled-code') as typeof Compiled;
  return runWithCompiledCode(join(module.path, 'open-durable.js'), 'client') as typeof Durable;
}
