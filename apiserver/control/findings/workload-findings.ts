/** Lets the simulation judge the cluster's present state: what is not Ready, and misconfigured. */
import { clipped } from '../../../base/findings/wording';
import { childSignal } from '../../../base/async/child-signal';
import { asStored, type Kind, type StoredObject } from '../../controllers';
import {
  Catalog,
  namespaceOfPath,
  scan,
  translated,
  type ControlDependencies,
  type Scanned,
} from '../findings-surface';
import type { Finding, FindingPage } from '../finding-contract';
import { FindingList } from './finding-list';

/** Reads stored objects from the watch cache, so no fault, webhook or log is involved. */
export interface ClusterReader {
  /** `accepts` sees an object before it is parsed. */
  list<T extends StoredObject>(
    kind: Kind<T>,
    accepts?: (object: Pick<Scanned, 'path' | 'includes'>) => boolean,
  ): Promise<readonly T[]>;
  /** The namespaces that hold a custom resource of an accepted kind. */
  customNamespaces(accepts: (kind: string) => boolean): Promise<ReadonlySet<string>>;
  /** Whether `--service-address` names the Service. */
  hasAddress(namespace: string, name: string): boolean;
}

/** What the simulation says of one object. */
export type WorkloadFinding = Omit<Finding, 'clients' | 'count' | 'timeMs'>;

/** The simulation of a server. */
export interface WorkloadJudge {
  /** With `withDeleted`, deleted objects explain a failure that no present one does. */
  readonly judge: (
    reader: ClusterReader,
    withDeleted: boolean,
  ) => Promise<readonly WorkloadFinding[]>;
  /** See `ApiServer.idle`. */
  readonly idle: (signal: AbortSignal) => Promise<void>;
}

/** How long the controllers get to finish by default. A webhook at a breakpoint holds them. */
export const SETTLE_MS = 3000;

const MESSAGE_LENGTH_MAX = 1024;

/** Computes the findings about workloads on each read, so a finding goes away with its cause. */
export class WorkloadFindings {
  readonly #dependencies: ControlDependencies;
  readonly #simulation: WorkloadJudge;
  readonly #catalog: Catalog;

  constructor(dependencies: ControlDependencies, simulation: WorkloadJudge) {
    this.#dependencies = dependencies;
    this.#simulation = simulation;
    this.#catalog = new Catalog(dependencies);
  }

  async read(settleMs: number, signal: AbortSignal, withDeleted = false): Promise<FindingPage> {
    const list = new FindingList();
    const { clock } = this.#dependencies;
    if (settleMs > 0) {
      const settling = childSignal(signal);
      const cancel = clock.after(settleMs, settling.end);
      await this.#simulation.idle(settling.signal);
      cancel();
      settling.end();
    }
    const found = await translated(this.#simulation.judge(this.#reader(signal), withDeleted));
    for (const finding of found) {
      const message = clipped(finding.message, MESSAGE_LENGTH_MAX);
      const evidence = finding.evidence.map((line) => clipped(line));
      list.report(message, {
        ...finding,
        message,
        evidence,
        clients: [],
        count: 1,
        timeMs: clock.wallMs(),
      });
    }
    return list.page();
  }

  #reader(signal: AbortSignal): ClusterReader {
    const { resources, services } = this.#dependencies;
    const visit = async (
      keySegment: string | undefined,
      each: (object: Scanned) => void,
    ): Promise<void> => {
      const resource = this.#catalog.ofSegment(keySegment);
      const context = { ...this.#dependencies, signal };
      if (resource !== undefined) await scan(context, { resource, namespace: '' }, each);
    };
    return {
      list: async <T extends StoredObject>(
        kind: Kind<T>,
        accepts: (object: Scanned) => boolean = () => true,
      ) => {
        const objects: T[] = [];
        await visit(resources.ofKind(kind.apiVersion, kind.kind)?.keySegment, (scanned) => {
          const object = accepts(scanned) ? scanned.object : undefined;
          // An undecodable one has no name.
          if (object?.metadata.name !== undefined) objects.push(asStored(kind, object));
        });
        return objects;
      },
      customNamespaces: async (accepts) => {
        const namespaces = new Set<string>();
        for (const { custom, isNamespaced, keySegment, kind } of resources.all()) {
          if (custom === undefined || !isNamespaced || !accepts(kind)) continue;
          await visit(keySegment, ({ path }) => namespaces.add(namespaceOfPath(path)));
        }
        return namespaces;
      },
      hasAddress: (namespace, name) =>
        services.configuredAddress({ namespace, name, port: 0 }) !== undefined,
    };
  }
}
