/** Keeps the handle's own calls on an API server that the test has not taken down. */
import type { CallOptions, ControlCalls, ControlClient } from '../../../admin/api/client';

/** An API server, and the client of its control routes. */
interface Member {
  readonly name: string;
  readonly url: string;
  readonly control: ControlClient;
}

/** Sends each call to the first live server. A read moves on if its server is taken down. */
export class LiveServer implements ControlCalls {
  readonly #members: readonly Member[];
  readonly #askLive: () => Promise<readonly string[]>;
  /** The servers that are being taken down, once for each call that does so. */
  readonly #leaving: string[] = [];
  readonly #reads = new Set<{ readonly member: Member; readonly moved: AbortController }>();
  #live: readonly string[];
  #current: Member;

  /** `askLive` returns the names of the servers that can serve. */
  constructor(members: readonly [Member, ...Member[]], askLive: () => Promise<readonly string[]>) {
    this.#members = members;
    this.#askLive = askLive;
    this.#live = members.map(({ name }) => name);
    this.#current = members[0];
  }

  /** If no server is live, that of the last one that was. */
  get url(): string {
    return this.#current.url;
  }

  /** The clients of all servers, if there are several. */
  get peers(): readonly ControlCalls[] {
    return this.#members.length > 1 ? this.#members.map(({ control }) => control) : [];
  }

  /** Runs a fault or a repair. Calls leave `victim` before it starts, so none meets a reset. */
  async during<Result>(change: () => Promise<Result>, victim = ''): Promise<Result> {
    this.#leaving.push(victim);
    this.#choose();
    try {
      return await change();
    } finally {
      // This fails only once the cluster is stopped.
      this.#live = await this.#askLive().catch(() => []);
      this.#leaving.splice(this.#leaving.indexOf(victim), 1);
      this.#choose();
    }
  }

  async call<Result>(method: string, path: string, options: CallOptions = {}): Promise<Result> {
    if (method !== 'GET') return this.#current.control.call(method, path, options);
    for (;;) {
      using read = this.#startRead(options);
      try {
        return await read.control.call<Result>(method, path, read.options);
      } catch (error) {
        if (!read.hasMoved()) throw error;
      }
    }
  }

  /** On another server the stream starts again, and so does its timeout. */
  async *stream<Line>(path: string, options: CallOptions = {}): AsyncGenerator<Line, void> {
    for (;;) {
      using read = this.#startRead(options);
      try {
        yield* read.control.stream<Line>(path, read.options);
        if (!read.hasMoved()) return;
      } catch (error) {
        if (!read.hasMoved()) throw error;
      }
    }
  }

  close(): void {
    for (const { control } of this.#members) control.close();
  }

  #startRead(options: CallOptions): Read {
    const read = { member: this.#current, moved: new AbortController() };
    this.#reads.add(read);
    const signals = [read.moved.signal, options.signal].filter((each) => each !== undefined);
    return {
      control: read.member.control,
      options: { ...options, signal: AbortSignal.any(signals) },
      hasMoved: () => read.moved.signal.aborted,
      [Symbol.dispose]: () => void this.#reads.delete(read),
    };
  }

  #choose(): void {
    const live = this.#members.filter(
      ({ name }) => this.#live.includes(name) && !this.#leaving.includes(name),
    );
    if (live[0] === undefined) return;
    this.#current = live[0];
    for (const { member, moved } of this.#reads) if (!live.includes(member)) moved.abort();
  }
}

interface Read extends Disposable {
  readonly control: ControlCalls;
  readonly options: CallOptions;
  readonly hasMoved: () => boolean;
}
