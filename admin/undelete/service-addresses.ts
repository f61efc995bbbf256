/**
 * Finds the planned Services whose cluster IP or node port another Service has taken. An undelete
 * bypasses the API server, which would reject them.
 */
import type { KubernetesObject } from '../../apiserver/machinery/object';
import { heldBy, ownerOf } from '../../apiserver/registry/resources/networking/service/claim';
import { FieldReader, isProtobuf } from '../../apiserver/schema';
import { bytesId, fromUtf8 } from '../../base/encoding/bytes';
import type { KeyValue, Kv } from '../../store';
import { iterateRange } from '../../store/client';
import { unlessForbidden } from './forbidden';
import { fields, isClaim, isService, servicePathOf, servicesRange, type Scope } from './kubernetes';

type Pair = Pick<KeyValue, 'key' | 'value'>;

/** Why a Service is not written. Both Services are named as `NAMESPACE/NAME`. */
export interface Conflict {
  readonly service: string;
  readonly value: string;
  readonly holder: string;
}

interface Planned {
  readonly path: string;
  readonly held: ReadonlySet<string>;
  readonly createRevision: number;
}

/** Collects the values of a plan's Services, and compares them with those of all others. */
export class ServiceAddresses {
  /** Known after {@link check}. */
  readonly conflicts: Conflict[] = [];
  /** Whether some Service is encrypted, or forbidden to the user. */
  isUnchecked = false;
  readonly #scope: Scope;
  #planned: Planned[] = [];
  /** The planned keys of each Service: its own, and those of its claims. */
  readonly #keys = new Map<string, Uint8Array[]>();
  readonly #skipped = new Set<string>();

  constructor(scope: Scope) {
    this.#scope = scope;
  }

  /** Notes a planned write. */
  add(pair: Pair, createRevision: number): void {
    let path: string | undefined;
    if (isService(this.#scope, pair.key)) {
      path = servicePathOf(this.#scope, pair.key);
      this.#planned.push({ path, held: this.#heldBy(pair), createRevision });
    } else if (isClaim(this.#scope, pair.key)) path = ownerOf(decoded(pair, claimOfProtobuf));
    if (path === undefined) return;
    this.#keys.getOrInsert(path, []).push(Uint8Array.from(pair.key));
  }

  /** Compares with the Services that exist now. Returns the further keys that must be skipped. */
  async check(kv: Pick<Kv, 'get' | 'list'>): Promise<Uint8Array[]> {
    if (this.#planned.length === 0) return [];
    const stored = await unlessForbidden(this.#storedHolders(kv));
    this.isUnchecked ||= stored === undefined;
    const holders = stored ?? new Map<string, string>();
    const conflicts: Conflict[] = [];
    // Of two deleted Services that had one value in turn, the younger gets it.
    const byAge = this.#planned.toSorted((a, b) => b.createRevision - a.createRevision);
    this.#planned = byAge.filter(({ path, held }) => {
      for (const value of held) {
        const holder = holders.get(value) ?? path;
        if (holder === path) continue;
        conflicts.push({ service: path, value, holder });
        return false;
      }
      for (const value of held) holders.set(value, path);
      return true;
    });
    const keys = conflicts.flatMap(({ service }) => this.#keys.get(service) ?? []);
    for (const conflict of conflicts) this.conflicts.push(conflict);
    for (const key of keys) this.#skipped.add(bytesId(key));
    return keys;
  }

  /** Whether a key is that of a Service in {@link conflicts}, or of one of its claims. */
  isSkipped(key: Uint8Array): boolean {
    return this.#skipped.size > 0 && this.#skipped.has(bytesId(key));
  }

  async #storedHolders(kv: Pick<Kv, 'get' | 'list'>): Promise<Map<string, string>> {
    const holders = new Map<string, string>();
    for await (const pair of iterateRange(kv, servicesRange(this.#scope), {})) {
      const path = servicePathOf(this.#scope, pair.key);
      for (const value of this.#heldBy(pair)) holders.set(value, path);
    }
    return holders;
  }

  #heldBy(pair: Pair): ReadonlySet<string> {
    const service = decoded(pair, serviceOfProtobuf);
    this.isUnchecked ||= service === undefined;
    return heldBy(service);
  }
}

/** Undefined if it is encrypted. `specOf` reads the spec in kube-apiserver's protobuf. */
function decoded(
  { value }: Pair,
  specOf: (spec: readonly Uint8Array[]) => object,
): KubernetesObject | undefined {
  try {
    if (!isProtobuf(value)) return JSON.parse(fromUtf8(value)) as KubernetesObject;
    const spec = specOf(fields(fields([value.subarray(4)], 2), 2));
    return { metadata: {}, spec } as KubernetesObject;
  } catch {
    return undefined;
  }
}

function serviceOfProtobuf(spec: readonly Uint8Array[]): object {
  return {
    ports: integers(fields(spec, 1), 5).map((nodePort) => ({ nodePort })),
    clusterIP: fields(spec, 3).join(),
    type: fields(spec, 4).join(),
    healthCheckNodePort: integers(spec, 12)[0],
    clusterIPs: fields(spec, 18).map(String),
  };
}

function claimOfProtobuf(spec: readonly Uint8Array[]): object {
  const [resource, namespace, name] = [2, 3, 4].map((at) => fields(fields(spec, 1), at).join());
  return { parentRef: { resource, namespace, name } };
}

function integers(messages: readonly Uint8Array[], number: number): number[] {
  const found: number[] = [];
  for (const reader of messages.map((each) => new FieldReader(each))) {
    while (reader.next()) if (reader.number === number) found.push(Number(reader.integer()));
  }
  return found;
}
