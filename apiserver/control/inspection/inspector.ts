/** The handlers of the inspection routes. They may reject with store errors. */
import { textAt } from '../../machinery/fields';
import { badRequest, expired, notFound } from '../../machinery/status';
import { decodePair } from '../../storage';
import { booleanQuery, rangeQuery, integerQuery } from '../query';
import type { ControlRequest } from '../route';
import { blockersOf } from './blockers';
import { Catalog, refOf, storedKey } from './catalog';
import { decodeStates, presentChange, presentPair } from './change';
import { parseChangeFilter } from './change-filter';
import { ChangeStream } from './change-stream';
import { readLog } from './container-log';
import type {
  AuthorPage,
  Change,
  ObjectDetail,
  ObjectHistory,
  ObjectPair,
  TreePage,
} from './contract';
import { Deletions } from './deletions';
import { findEvents } from './events';
import { readHistory } from './history';
import type { ContainerLog } from './log-contract';
import { findContent, findDependents, findOwners } from './relations';
import { retainedRange, stateAt } from './revisions';
import type { InspectionSources, ScanContext } from './scan';
import { readTree } from './tree';
import { yamlDiff } from './yaml-diff';

const PAGE_SIZES = { min: 1, max: 1000 };

/** One method per route; `contract.ts` describes them. */
export class Inspector {
  readonly #dependencies: InspectionSources;
  readonly #catalog: Catalog;
  readonly #deletions = new Deletions();
  #cluster: string | undefined;

  constructor(dependencies: InspectionSources) {
    this.#dependencies = dependencies;
    this.#catalog = new Catalog(dependencies);
  }

  async changes(request: ControlRequest): Promise<ChangeStream> {
    return new ChangeStream({
      ...this.#contextOf(request),
      after: integerQuery(request.query, 'after'),
      recent: rangeQuery(request.query, 'recent', { min: 0, max: 200 }) ?? 100,
      filter: await parseChangeFilter(this.#catalog, request),
      range: await retainedRange(this.#dependencies.kv),
    });
  }

  async history(request: ControlRequest): Promise<ObjectHistory> {
    const { query, signal } = request;
    const reveal = booleanQuery(query, 'reveal');
    const withDiff = booleanQuery(query, 'diff');
    const location = await this.#catalog.locate(request);
    const { changes, next, compactRevision } = await readHistory(storedKey(location), {
      before: integerQuery(query, 'before') ?? Infinity,
      limit: rangeQuery(query, 'limit', PAGE_SIZES) ?? 100,
      deletions: this.#deletions,
      signal,
    });
    const items: Change[] = [];
    await this.#dependencies.scheduler
      .background('inspection')
      .each(changes.toReversed(), (stored) => {
        const change = presentChange(
          { ...location, ...stored },
          this.#dependencies.authors,
          reveal,
        );
        items.push(withDiff ? { ...change, diff: yamlDiff(change) } : change);
      });
    return { ...refOf(location), items, next, compactRevision };
  }

  async authors({ query, signal }: ControlRequest): Promise<AuthorPage> {
    const { authors, loopback } = this.#dependencies;
    const revisions = query.get('revisions') ?? '';
    if (/[^\d,]/.test(revisions)) throw badRequest('revisions must be integers between commas');
    const namespace = { method: 'GET', path: '/api/v1/namespaces/kube-system', signal } as const;
    this.#cluster ??= textAt(await loopback.send(namespace), 'metadata', 'uid');
    const items = revisions.split(',').flatMap((text) => {
      const written = authors.of(Number(text));
      return written === undefined ? [] : { revision: Number(text), ...written };
    });
    return { cluster: this.#cluster, items };
  }

  async compare(request: ControlRequest): Promise<ObjectPair> {
    const { query, signal } = request;
    const location = await this.#catalog.locate(request);
    const { compacted, current: max } = await retainedRange(this.#dependencies.kv);
    const read = async (parameter: string): ReturnType<typeof stateAt> => {
      const revision = rangeQuery(query, parameter, { min: 1, max });
      if (revision === undefined) throw badRequest(`the option "${parameter}" requires a value`);
      const state = await stateAt(storedKey(location), Math.max(revision, compacted), signal);
      // The oldest retained state was usually written before the compact revision.
      if (revision >= (state?.modRevision ?? compacted)) return state;
      if (state?.version === 1 && revision === state.modRevision - 1) return undefined;
      throw expired(`revision ${revision} is compacted: history starts at ${compacted}`);
    };
    const pair = { previous: await read('from'), current: await read('to') };
    const { resource } = location;
    return presentPair(resource, decodeStates(resource, pair), booleanQuery(query, 'reveal'));
  }

  tree(request: ControlRequest): Promise<TreePage> {
    const { query } = request;
    return readTree(this.#contextOf(request), {
      resource: query.get('resource') ?? '',
      namespace: query.get('namespace') ?? '',
      search: query.get('search') ?? '',
      after: query.get('after') ?? '',
      around: query.get('around') ?? '',
      limit: rangeQuery(query, 'limit', PAGE_SIZES) ?? 200,
    });
  }

  async object(request: ControlRequest): Promise<ObjectDetail> {
    const context = this.#contextOf(request);
    const location = await this.#catalog.locate(request);
    const { resource, path } = location;
    const stored = await stateAt(storedKey(location), 0, request.signal);
    if (stored === undefined) throw notFound(resource.resource, refOf(location).name);
    const { encoded, parsed: object } = decodePair(resource, stored);
    const shown = presentPair(resource, { object }, booleanQuery(request.query, 'reveal'));
    const dependents = await findDependents(context, object);
    return {
      ...refOf(location),
      key: resource.keys.nameOf(path),
      revision: stored.modRevision,
      bytes: encoded.jsonLength,
      object: shown.object ?? {},
      masked: shown.masked,
      owners: await findOwners(context, object),
      dependents: dependents.all.first,
      dependentCount: dependents.all.count,
      deletionTimestamp: object.metadata.deletionTimestamp,
      blockers: blockersOf(object, dependents.blocking, await findContent(context, location)),
      ...(await findEvents(context, resource.kind, object)),
    };
  }

  log(request: ControlRequest): Promise<ContainerLog> {
    return readLog(this.#dependencies.loopback, request);
  }

  #contextOf({ signal }: ControlRequest): ScanContext {
    return { ...this.#dependencies, catalog: this.#catalog, signal };
  }
}
