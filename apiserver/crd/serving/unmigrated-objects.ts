/**
 * Tracks the objects of one CRD that are stored in a version which it no longer has (K89). One of
 * them keeps Kubernetes' watch cache from starting, so it breaks informers in every namespace.
 * keelson serves those that lose nothing, with a warning. No write adds one, so storage is
 * searched once for each state of the CRD.
 */
import type { Flow } from '../../../base/async/scheduler';
import type { Logger } from '../../../base/ports/logger';
import { STORED_IN_REMOVED } from '../../conversion';
import type { ResourceRequestContext } from '../../http';
import { groupResourceName } from '../../machinery/object';
import { isApiError } from '../../machinery/status';
import { findVersion, type ResourceVersions } from '../../registry';
import { everything, WHOLE, type Storage, type StoredObject } from '../../storage';

const PAGE_SIZE = 500;

/** The unmigrated objects of one resource, under one state of its CRD. */
export class UnmigratedObjects {
  readonly #storage: Storage;
  readonly #versions: ResourceVersions;
  readonly #logger: Logger;
  /** The paths of the unmigrated objects, including those rewritten or deleted since the search. */
  #paths: Promise<Set<string>> | undefined;
  #isLogged = false;

  constructor(storage: Storage, versions: ResourceVersions, logger: Logger) {
    this.#storage = storage;
    this.#versions = versions;
    this.#logger = logger;
  }

  /** Warns a client if the resource has an unmigrated object. */
  async check(context: ResourceRequestContext): Promise<void> {
    // The request meets a failure of storage itself, if it is affected.
    const found = await this.#first(context).catch(ignoreApiError);
    if (found === undefined) return;
    const { apiVersion = '', kind = '' } = found.object;
    context.record.annotations[STORED_IN_REMOVED] = `${apiVersion} ${found.path}`;
    // Only the log names it, since the client may have no right to know.
    context.warnings.add(
      `a ${kind} is stored as ${apiVersion}, which its CRD no longer has. Kubernetes cannot ` +
        'read it: restore the version, and write every object before you remove it.',
    );
  }

  async #first({ flow, signal }: ResourceRequestContext): Promise<StoredObject | undefined> {
    this.#paths ??= this.#search(flow).catch((error: unknown) => {
      this.#paths = undefined;
      throw error;
    });
    const paths = await this.#paths;
    for (const path of paths) {
      // The cache may not have the last writes of a correct migration yet.
      const freshness = { kind: this.#isLogged ? 'any' : 'consistent' } as const;
      const stored = await this.#storage.get(path, freshness, signal);
      if (stored !== undefined && this.#isUnmigrated(stored)) {
        this.#logOnce(stored);
        return stored;
      }
      paths.delete(path);
    }
    return undefined;
  }

  /** Finds the unmigrated objects. It takes no signal, because later requests share the search. */
  async #search(flow: Flow): Promise<Set<string>> {
    const paths = new Set<string>();
    let continueToken: string | undefined;
    do {
      const page = await this.#storage.list({
        scope: WHOLE,
        freshness: { kind: continueToken === undefined ? 'any' : 'consistent' },
        predicate: everything,
        limit: PAGE_SIZE,
        continueToken,
        flow,
      });
      // A cache ignores the limit.
      await flow.each(page.items, (item) => this.#isUnmigrated(item) && paths.add(item.path));
      ({ continueToken } = page);
    } while (continueToken !== undefined);
    return paths;
  }

  #isUnmigrated(stored: StoredObject): boolean {
    return findVersion(this.#versions, storedVersionOf(stored)) === undefined;
  }

  #logOnce({ path, object: { apiVersion } }: StoredObject): void {
    if (this.#isLogged) return;
    this.#isLogged = true;
    this.#logger.warn(
      'an object is stored in a version that its CRD no longer has: restore the version, and write every object before you remove it',
      { resource: groupResourceName(this.#storage.resource), object: path, apiVersion },
    );
  }
}

/** Enough for the longest kind, group and version. */
const HEAD_BYTES = 420;

/** Reads the start of the bytes, since parsing a whole resource would block the server. */
function storedVersionOf(stored: StoredObject): string | undefined {
  const head = Buffer.from(stored.json.subarray(0, HEAD_BYTES)).toString();
  return /^\{(?:"kind":"\w+",)?"apiVersion":"([^"]+)"/.exec(head)?.[1] ?? stored.object.apiVersion;
}

function ignoreApiError(error: unknown): undefined {
  if (!isApiError(error)) throw error;
  return undefined;
}
