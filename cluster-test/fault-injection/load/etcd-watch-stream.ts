/**
 * One gRPC watch stream of etcd's API, which records what its watches deliver. Like etcd's clients,
 * it applies a progress response without a watch id to every watch that is open.
 */
import type { ClientHttp2Session, ClientHttp2Stream } from 'node:http2';
import type { Revision } from '../../../store';
import { eventOf } from '../../../store/etcd/client/kv-messages';
import { frameMessage, MessageReader } from '../../../store/etcd/grpc';
import { Watch, type Given, type Of } from '../../../store/etcd/proto';
import { nowMs, type Notebook } from './notebook';
import { rangeOf } from './noted-store';
import { eventRecordOf } from './stored-text';

type WatchResponse = Of<typeof Watch.watch.response>;

/** A watch to create: everything in `range` after a revision. */
export interface EtcdWatch {
  readonly client: string;
  readonly range: string;
  readonly after: number;
}

const ALL_WATCHES = 'ffffffffffffffff';
const MESSAGE_BYTES_MAX = 64 * 1024 * 1024;

/** Reads no response before `read`, so that the replica's buffers fill. Owns its connection. */
export class EtcdWatchStream {
  readonly #session: ClientHttp2Session;
  readonly #stream: ClientHttp2Stream;
  readonly #notebook: Notebook;
  /** By watch id. */
  readonly #requested = new Map<string, EtcdWatch>();
  readonly #open = new Map<string, EtcdWatch>();

  constructor(session: ClientHttp2Session, notebook: Notebook, watches: readonly EtcdWatch[]) {
    this.#session = session;
    this.#notebook = notebook;
    this.#stream = session.request({
      ':method': 'POST',
      ':path': Watch.watch.path,
      'content-type': 'application/grpc',
      te: 'trailers',
    });
    // Faults break connections. The stream is then silent until it is closed.
    session.on('error', () => undefined);
    this.#stream.on('error', () => undefined);
    for (const watch of watches) this.#create(watch);
  }

  read(): void {
    const reader = new MessageReader(MESSAGE_BYTES_MAX);
    this.#stream.on('data', (piece: Buffer) => {
      for (const bytes of reader.push(piece)) this.#note(Watch.watch.response.decode(bytes));
    });
  }

  requestProgress(): void {
    this.#send({ progressRequest: {} });
  }

  close(): void {
    this.#stream.removeAllListeners('data');
    this.#session.destroy();
    for (const watchId of [...this.#open.keys()]) this.#end(watchId, '');
  }

  #create(watch: EtcdWatch): void {
    const watchId = (this.#requested.size + 1).toString(16).padStart(16, '0');
    this.#requested.set(watchId, watch);
    const { start: key, end: rangeEnd = Uint8Array.of(0) } = rangeOf(watch.range);
    const startRevision = (watch.after + 1) as Revision;
    const options = { prevKv: true, progressNotify: true };
    this.#send({ createRequest: { watchId, key, rangeEnd, startRevision, ...options } });
  }

  #send(request: Given<Of<typeof Watch.watch.request>>): void {
    if (this.#stream.writable) this.#stream.write(frameMessage(Watch.watch.request, request));
  }

  #note({ watchId, header, created, canceled, cancelReason, events }: WatchResponse): void {
    const atMs = nowMs();
    const watch = this.#requested.get(watchId);
    if (canceled) this.#end(watchId, cancelReason || 'compacted');
    else if (events.length === 0 && !created) this.#progress(watchId, header?.revision ?? 0);
    else if (watch === undefined) throw new Error(`Cannot find the etcd watch ${watchId}`);
    else if (created) {
      this.#open.set(watchId, watch);
      this.#notebook.add({ kind: 'watch', atMs, label: '', ...watch });
    } else {
      for (const event of events) {
        const record = eventRecordOf(watch.client, atMs, eventOf(event));
        // etcd's API has no previous value at the compact revision, where a watch may start.
        const isFirst = record.revision === watch.after + 1;
        this.#notebook.add(isFirst ? { ...record, previous: null } : record);
      }
    }
  }

  #progress(watchId: string, revision: number): void {
    for (const [id, { client }] of this.#open) {
      if (watchId !== id && watchId !== ALL_WATCHES) continue;
      this.#notebook.add({ kind: 'progress', client, atMs: nowMs(), revision });
    }
  }

  #end(watchId: string, error: string): void {
    const watch = this.#open.get(watchId);
    if (watch === undefined) return;
    this.#open.delete(watchId);
    this.#notebook.add({ kind: 'watchEnd', client: watch.client, atMs: nowMs(), error });
  }
}
