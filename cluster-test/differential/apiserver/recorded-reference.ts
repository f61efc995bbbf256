/** The real server's responses, from a disk cache where possible. It starts on the first miss. */
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Suite } from './cases/case';
import { digest, play } from './play';
import { startReference, type ReferenceBinary } from './servers/reference';
import type { Response, Server } from './servers/server';

/** Responses by the digest of a case's steps. */
type Recording = Record<string, readonly Response[] | undefined>;

/** One cache file per suite, named by the server's version and gates and the suite's setup. */
export class RecordedReference {
  readonly #binary: ReferenceBinary;
  readonly #directory: string | undefined;
  readonly #gates: readonly string[];
  #server: Server | undefined;

  /** Without a directory nothing is cached. */
  constructor(binary: ReferenceBinary, directory?: string, enabledGates: readonly string[] = []) {
    this.#gates = enabledGates;
    this.#binary = binary;
    this.#directory = directory;
  }

  /** The responses to each case's steps. */
  async play(suite: Suite): Promise<readonly (readonly Response[])[]> {
    const gates = this.#gates;
    const { version } = this.#binary;
    if (suite.webhooks !== undefined) {
      // The responses depend on the handlers, which have no digest.
      return play(await this.server(), suite);
    }
    const name = `${digest([version, gates, suite.name, suite.setup])}.json`;
    const file = this.#directory === undefined ? undefined : join(this.#directory, name);
    const recording = file === undefined ? {} : read(file);
    const missing = suite.cases.filter(({ steps }) => !(digest(steps) in recording));
    if (missing.length > 0) {
      const results = await play(await this.server(), { ...suite, cases: missing });
      for (const [i, { steps }] of missing.entries()) recording[digest(steps)] = results[i];
      if (file !== undefined) write(file, recording);
    }
    return suite.cases.map(({ steps }) => recording[digest(steps)] ?? []);
  }

  /** The real server itself, for requests that are not recorded. */
  async server(): Promise<Server> {
    return (this.#server ??= await startReference(this.#gates, this.#binary.command));
  }

  async close(): Promise<void> {
    await this.#server?.close();
  }
}

function read(file: string): Recording {
  return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Recording) : {};
}

function write(file: string, recording: Recording): void {
  const temporary = `${file}.${process.pid}`;
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(temporary, JSON.stringify(recording));
  renameSync(temporary, file);
}
