/** The flags of `keelson undelete`, and what it runs on. */
import type { Clock } from '../../../base/ports/clock';
import type { StoreOptions } from '../../../setup/settings/options';
import type { OpenBackup } from '../../../backup/read/ordered-backups';
import type { PastKv } from '../../../admin/undelete/history';
import type { KnownDelete } from '../../../admin/undelete/large-deletes';
import type { Span } from '../../../admin/undelete/past';
import type { Retained } from '../../../admin/undelete/retained';
import type { TxnKv } from '../../../store';
import type { StoreTuning } from '../../../store/tuning';
import type { Since } from './since-flag';

export interface UndeleteFlags extends StoreOptions {
  readonly prefix?: string | true;
  readonly namespace?: string;
  readonly crd?: string;
  readonly etcdPrefix: string;
  readonly since?: Since;
  readonly deleted?: Span;
  readonly revision?: number;
  readonly backup?: string;
  readonly skipHashCheck?: boolean;
  readonly overwrite?: boolean;
  readonly withoutLease?: boolean;
  readonly leaseNamed?: boolean;
  readonly encryptionKey?: readonly string[];
  readonly yes?: boolean;
  readonly show: number;
  readonly timeout?: number;
  readonly json?: boolean;
}

export interface Parts extends Omit<Retained, 'kv' | 'close'> {
  /** Reads the present, and writes. */
  readonly kv: TxnKv;
  readonly pastKv: PastKv;
  /** When the user entered the command, in milliseconds since 1970. */
  readonly enteredMs: number;
  /** Empty if no member gives its list. */
  readonly largeDeletes: () => Promise<readonly KnownDelete[]>;
  readonly openBackup: OpenBackup;
  readonly clock: Clock;
  readonly tuning?: StoreTuning | undefined;
  readonly say: (line: string) => void;
  readonly warn: (line: string) => void;
  /** Absent without a terminal. Only `--yes` then asks for more than the plan. */
  readonly confirm?: ((question: string) => Promise<boolean>) | undefined;
}
