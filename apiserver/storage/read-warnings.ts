/** Logs what is wrong with a stored value once, however often it is read (K81). */
import type { Logger } from '../../base/ports/logger';

/** Beyond this many warnings, further ones are not logged. */
const WARNINGS_MAX = 10_000;

/** The warnings of one API server. */
export class ReadWarnings {
  readonly #logger: Logger;
  readonly #logged = new Set<string>();

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** The value is not an object of its resource. */
  undecodable(key: string, reason: string): void {
    const word = /^[\w/.:@-]+$/.test(key) ? key : `'${key.replaceAll("'", `'\\''`)}'`;
    const remove = `keelson kv delete ${word} (on an external etcd: etcdctl del ${word})`;
    this.#warnOnce('cannot decode a stored object; reads of it fail', { key, reason, remove });
  }

  /** The object is served without these fields. */
  droppedFields(key: string, paths: readonly string[]): void {
    this.#warnOnce(
      'ignoring invalid fields of a stored object; its next update removes them from the store',
      { key, fields: paths.join(', ') },
    );
  }

  #warnOnce(message: string, fields: Readonly<Record<string, string>>): void {
    const id = JSON.stringify(fields);
    if (this.#logged.has(id) || this.#logged.size >= WARNINGS_MAX) return;
    this.#logged.add(id);
    this.#logger.warn(message, fields);
  }
}
