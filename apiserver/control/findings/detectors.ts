/** The detector of each kind of finding about clients. They are told of an event in this order. */
import { BrokenMigrations } from './broken-migrations';
import { ConflictStorms } from './conflict-storms';
import { Denials } from './denials';
import type { Detector } from './detector';
import { ExpiredWatches } from './expired-watches';
import { Fights } from './fights';
import type { ClientKind } from '../finding-contract';
import { HastyRetries } from './hasty-retries';
import { HotLoops } from './hot-loops';
import { RelistStorms } from './relist-storms';
import { StuckFinalizers } from './stuck-finalizers';

/** The detector classes by kind. Each is constructed again at every reset. */
export const DETECTORS: Readonly<Record<ClientKind, new () => Detector>> = {
  fight: Fights,
  'hot-loop': HotLoops,
  'conflict-storm': ConflictStorms,
  'relist-storm': RelistStorms,
  'stuck-finalizer': StuckFinalizers,
  'rbac-denied': Denials,
  'broken-migration': BrokenMigrations,
  'retry-without-pause': HastyRetries,
  'compacted-watch-repeated': ExpiredWatches,
};
