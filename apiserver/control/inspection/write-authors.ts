/**
 * Which request made each recent revision. The store does not record that, and `managedFields` do
 * not for a deletion. Always on, so adding an entry must be cheap.
 */
import type { Clock } from '../../../base/ports/clock';
import type { RequestContext } from '../../http';
import { groupResourceName } from '../../machinery/object';
import type { ObservedWrite } from '../../storage';
import type { Author } from './contract';

/** About 2.5 MB with typical entries. */
const REVISIONS_MAX = 10_000;
/** How many revisions back a write's predecessor is looked for. */
const LOOK_BACK_MAX = 1_000;
const FIELD_LENGTH_MAX = 256;
const SEPARATOR = '\0';

interface Entry {
  readonly revision: number;
  readonly timeMs: number;
  /** All strings, copied into one: a substring would keep the request's URL or body alive. */
  readonly text: string;
  readonly isRemoval: boolean;
}

/** A ring, indexed by revision. */
export class WriteAuthors {
  readonly #clock: Clock;
  readonly #entries = new Array<Entry | undefined>(REVISIONS_MAX);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add({ info, request, user }: RequestContext, write: ObservedWrite): void {
    const { resource, path, revision, previous, current } = write;
    if (previous === current || info.kind !== 'resource') return;
    const texts = [
      groupResourceName(resource.resource),
      path,
      info.verb,
      info.subresource,
      (request.headers['user-agent'] ?? '').slice(0, FIELD_LENGTH_MAX),
      user.name.slice(0, FIELD_LENGTH_MAX),
    ];
    this.#entries[revision % REVISIONS_MAX] = {
      revision,
      timeMs: this.#clock.wallMs(),
      text: texts.map((each) => each.replaceAll(SEPARATOR, '\ufffd')).join(SEPARATOR),
      isRemoval: current === undefined,
    };
  }

  /** Undefined for a revision that is too old, or that no request to this API server made. */
  of(revision: number): { readonly author: Author; readonly timeMs: number } | undefined {
    const entry = this.#entries[revision % REVISIONS_MAX];
    if (entry?.revision !== revision) return undefined;
    const [, , verb = '', subresource = '', userAgent = '', user = ''] =
      entry.text.split(SEPARATOR);
    return { author: { user, userAgent, verb, subresource }, timeMs: entry.timeMs };
  }

  /** The time of the last known write before `revision`. */
  timeBefore(revision: number): number | undefined {
    for (let each = revision - 1; each > 0 && each >= revision - LOOK_BACK_MAX; each--) {
      const entry = this.#entries[each % REVISIONS_MAX];
      if (entry?.revision === each) return entry.timeMs;
    }
    return undefined;
  }

  /** The paths of the objects that were removed, by resource. Some may exist again. */
  removed(): ReadonlyMap<string, ReadonlySet<string>> {
    const paths = new Map<string, Set<string>>();
    for (const entry of this.#entries) {
      if (entry?.isRemoval !== true) continue;
      const [resource = '', path = ''] = entry.text.split(SEPARATOR);
      paths.getOrInsertComputed(resource, () => new Set()).add(path);
    }
    return paths;
  }
}
