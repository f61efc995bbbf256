/** The client of a store in memory, with what unit tests need: faults and further clients. */
import { checkArgument, STRING } from '../../../base/arguments/check-fields';
import { faultsHandle } from '../../../base/faults/handle';
import { finalError } from '../../../store/errors';
import type { StoreClient } from '../../../store/client';
import type {
  StoreFaults,
  StoreFinding,
  StoreRequest,
  StoreRequestFilter,
} from '../../../store/faults/contract';
import { faultCallsOf, type CallHub } from '../../../store/faults/hub/calls';
import { OpenedStore, type RunningStore } from './opened-store';

/** @internal What a store in memory adds. The first call of either starts its hub. */
export interface MemoryParts {
  readonly callHub: CallHub;
  connect(name: string): StoreClient;
  /** Ends the faults, and closes the further clients. */
  close(): void;
}

/** What `openStore` resolves with, without a directory. Faults know this client as `main`. */
export class MemoryStore extends OpenedStore {
  /** Faults of the requests of this client, and of those that `connect` returns. */
  readonly faults: StoreFaults;
  readonly #parts: MemoryParts;
  #isClosed = false;

  /** @internal */
  constructor(running: RunningStore, parts: MemoryParts) {
    super(running);
    this.#parts = parts;
    this.faults = faultsHandle('faults', (method) => faultCallsOf(this.#open(method).callHub));
  }

  /** A further client of this store, which faults know by `name`. It is closed with the store. */
  connect(name: string): StoreClient {
    checkArgument('connect', 'name', name, STRING);
    return this.#open('connect').connect(name);
  }

  /** The last 5,000 requests, oldest first. The log starts with the first fault or `connect`. */
  async requests(filter?: StoreRequestFilter): Promise<StoreRequest[]> {
    return (await this.#open('requests').callHub('requests', [filter])) as StoreRequest[];
  }

  /** The mistakes of this store's clients, since the first fault or `connect`. */
  async findings(): Promise<StoreFinding[]> {
    return (await this.#open('findings').callHub('findings', [])) as StoreFinding[];
  }

  override close(): Promise<void> {
    this.#isClosed = true;
    this.#parts.close();
    return super.close();
  }

  #open(method: string): MemoryParts {
    if (this.#isClosed) throw finalError('STORE_STOPPED', `${method}: the store is closed`);
    return this.#parts;
  }
}
