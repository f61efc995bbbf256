/**
 * The forms of `openStore` with a directory. The build replaces this module with a bundle, because
 * loading its hundreds of files would take most of a short program's time.
 */
import { throwExplained } from '../../../base/node/disk/denial';
import type { Launch } from './member/launch-member';
import type * as Member from './member/open-member';
import type * as Restore from './restore/restore-member';
import type { DurableOptions } from './open-options';
import type { OpenedStore } from './opened-store';
import type * as Shared from './shared/open-shared';

/** Opens a shared directory, or starts a member. Each checks the options. */
export function openDurable(options: DurableOptions, launch: Launch): Promise<OpenedStore> {
  return open(options, launch).catch(throwExplained);
}

/** Implements `restoreStore`. */
export const restoreDurable: typeof Restore.restoreMember = (...given) =>
  (require('./restore/restore-member') as typeof Restore)
    .restoreMember(...given)
    .catch(throwExplained);

async function open(options: DurableOptions, launch: Launch): Promise<OpenedStore> {
  if ((options as Partial<DurableOptions> | null)?.shared === true) {
    const { openShared } = require('./shared/open-shared') as typeof Shared;
    return (await openShared(options, launch)).store;
  }
  return (require('./member/open-member') as typeof Member).openMember(options, launch);
}
