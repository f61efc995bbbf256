/** Opens a store inside the calling process. Each form loads only its own code. */
import { isOptions } from '../../../base/arguments/check-fields';
import type * as Member from './member/open-member';
import type * as InMemory from './open-in-memory';
import { COMMON_RULES, type DurableOptions, type OpenStoreOptions } from './open-options';
import type { OpenedStore } from './opened-store';
import type * as Shared from './shared/open-shared';

/**
 * A store in this process, with the client of `connectStore`: in memory, durable in a `directory`,
 * `shared` with other processes, or replicated among `members`. It does not wait for a quorum;
 * `ready` does. Close it when done, or declare it with `await using`.
 */
export async function openStore(options: OpenStoreOptions = {}): Promise<OpenedStore> {
  // Even an undefined `directory`, as from a variable that is not set, must not mean memory.
  const hasNoDirectory = isOptions(options) && !('directory' in options);
  if (hasNoDirectory && Object.keys(options).every((name) => name in COMMON_RULES)) {
    return (require('./open-in-memory') as typeof InMemory).openInMemory(options);
  }
  if ((options as Partial<DurableOptions> | null)?.shared === true) {
    const { openShared } = require('./shared/open-shared') as typeof Shared;
    return (await openShared(options as DurableOptions)).store;
  }
  return (require('./member/open-member') as typeof Member).openMember(options as DurableOptions);
}
