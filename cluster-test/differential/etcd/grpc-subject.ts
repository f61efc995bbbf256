/**
 * A store behind etcd's gRPC API, so that the same client calls both sides of the comparison.
 * Requests and responses are expressed in the JSON of etcd's gateway.
 */
import type {
  KeyRange,
  KeyValue,
  Operation,
  OperationResult,
  Revision,
  WatchOptions,
} from '../../../store';
import {
  Auth,
  fromJson,
  KV,
  Lease,
  toJson,
  Watch,
  type Method,
  type Of,
} from '../../../store/etcd/proto';
import { EtcdCaller } from '../../../store/test-support/etcd-member';
import { passwordOf } from './auth-steps';
import { CollectedEvents } from './collected-events';
import {
  eventFromJson,
  headerRevision,
  keysFromJson,
  leaseFromJson,
  leaseToJson,
  listOf,
  numberOf,
  operationToJson,
  rangeToJson,
  resultFromJson,
  type Json,
} from './etcd-codec';
import type { Answered, LeaseLeft, Subject, SubjectUsers, SubjectWatch } from './subject';

type WatchResponse = Of<typeof Watch.watch.response>;

/** A rejected request, with etcd's status code and message. */
export class EtcdRefusal extends Error {
  readonly code: number;

  constructor(code: number, message: string) {
    super(message);
    this.name = 'EtcdRefusal';
    this.code = code;
  }
}

/** A client of one server, keelson or etcd. */
export class GrpcSubject implements Subject {
  readonly address: string;
  readonly #caller: EtcdCaller;
  readonly #tokens = new Map<string, string>();
  #headers: Readonly<Record<string, string>> = {};
  readonly #stop: () => Promise<void>;

  /** `stop` ends the server. */
  constructor(address: string, stop: () => Promise<void>) {
    this.address = address;
    this.#caller = new EtcdCaller(address);
    this.#stop = stop;
  }

  readonly users: SubjectUsers = {
    ask: async (method, request) => {
      const answer = await this.#ask(Auth[method], request);
      return { revision: headerRevision(answer), result: { ...answer, header: undefined } };
    },
    become: async (name) => {
      if (name === undefined) this.#headers = {};
      else {
        if (!this.#tokens.has(name)) {
          const question = { name, password: passwordOf(name) };
          const { token } = await this.#caller.ask(Auth.authenticate, question);
          this.#tokens.set(name, token);
        }
        this.#headers = { token: this.#tokens.get(name) ?? '' };
      }
    },
    forget: () => this.#tokens.clear(),
  };

  /** Reads as root, regardless of the current user. */
  async read(key: Uint8Array): Promise<KeyValue | undefined> {
    const token = this.#tokens.get('root');
    const { kvs } = await this.#caller.ask(KV.range, { key }, token === undefined ? {} : { token });
    return kvs[0];
  }

  async operate(operation: Operation): Promise<Answered<OperationResult>> {
    const answer = await this.#ask(KV[operation.kind], operationToJson(operation));
    return { revision: headerRevision(answer), result: resultFromJson(operation.kind, answer) };
  }

  async grantLease(ttlSeconds: number, leaseId = ''): ReturnType<Subject['grantLease']> {
    const id = leaseId === '' ? '0' : leaseToJson(leaseId);
    const answer = await this.#ask(Lease.grant, { TTL: ttlSeconds, ID: id });
    const result = { leaseId: leaseFromJson(answer['ID']), ttlSeconds: numberOf(answer['TTL']) };
    return { revision: headerRevision(answer), result };
  }

  async revokeLease(leaseId: string): Promise<Answered<undefined>> {
    const answer = await this.#ask(Lease.revoke, { ID: leaseToJson(leaseId) });
    return { revision: headerRevision(answer), result: undefined };
  }

  async keepAliveLease(leaseId: string): ReturnType<Subject['keepAliveLease']> {
    const call = this.#caller.open(Lease.keepAlive, this.#headers);
    call.end({ leaseId });
    for await (const each of call) {
      const { header, ttl } = each as Of<typeof Lease.keepAlive.response>;
      return { revision: header?.revision ?? (0 as Revision), result: { ttlSeconds: ttl } };
    }
    throw new Error('Cannot renew a lease as the stream ended without an answer');
  }

  async leaseTimeToLive(leaseId: string, withKeys: boolean): Promise<Answered<LeaseLeft>> {
    const answer = await this.#ask(Lease.timeToLive, { ID: leaseToJson(leaseId), keys: withKeys });
    const result = {
      ttlSeconds: numberOf(answer['grantedTTL']),
      remainingSeconds: numberOf(answer['TTL']),
      keys: keysFromJson(answer['keys']),
    };
    return { revision: headerRevision(answer), result };
  }

  async leaseList(): Promise<Answered<readonly string[]>> {
    const answer = await this.#ask(Lease.leases, {});
    const result = listOf(answer['leases']).map(({ ID }) => leaseFromJson(ID));
    return { revision: headerRevision(answer), result };
  }

  async compact(revision: Revision): Promise<Answered<undefined>> {
    // Physical, or else the result would depend on the progress of background compaction.
    const answer = await this.#ask(KV.compact, { revision, physical: true });
    return { revision: headerRevision(answer), result: undefined };
  }

  /** Resolves when the watch was created. */
  async watch(
    range: KeyRange,
    { startRevision, noPuts, noDeletes, noPrevious }: WatchOptions,
  ): Promise<SubjectWatch> {
    const events = new CollectedEvents();
    const call = this.#caller.open(Watch.watch, this.#headers);
    const filters = [noPuts === true ? 'NOPUT' : [], noDeletes === true ? 'NODELETE' : []].flat();
    const options = { start_revision: startRevision, prev_kv: noPrevious !== true, filters };
    const wanted = { create_request: { ...rangeToJson(range), ...options } };
    await new Promise<void>((resolve, reject) => {
      call.on('data', (answer: WatchResponse) => {
        if (answer.created) resolve();
        else take(toJson(Watch.watch.response, answer), events);
      });
      call.on('error', (error: Error) => {
        events.fail(error);
        reject(error);
      });
      call.write(fromJson(Watch.watch.request, wanted));
    });
    return {
      until: (revision) => events.until(revision),
      progress: () => {
        call.write({ progressRequest: {} });
        return events.progress();
      },
      close: () => call.cancel(),
    };
  }

  async close(): Promise<void> {
    this.#caller.close();
    await this.#stop();
  }

  async #ask(method: Unary, question: Json): Promise<Json> {
    const request = fromJson(method.request, question);
    try {
      return toJson(method.response, await this.#caller.ask(method, request, this.#headers));
    } catch (error) {
      const { code, details } = error as { readonly code?: number; readonly details?: string };
      if (code === undefined || details === undefined) throw error;
      throw new EtcdRefusal(code, details);
    }
  }
}

type Unary = Method<'unary', object, object>;

function take(message: Json, events: CollectedEvents): void {
  const found = listOf(message['events']);
  if (message['canceled'] === true) {
    events.add([{ compactRevision: numberOf(message['compact_revision']) }]);
  } else if (found.length > 0) events.add(found.map(eventFromJson));
  else events.addProgress(headerRevision(message));
}
