/** Writes the EndpointSlices that one controller manages. */
import {
  controllerRef,
  ENDPOINT_SLICES,
  isControlledBy,
  isNamespaceTerminating,
  keyIn,
  keyOf,
  settleAll,
  watch,
  type Client,
  type ControllerContext,
  type EndpointSlice,
  type StoredObject,
  type Watch,
} from '../../apiserver/controllers';
import { sameJson } from '../../apiserver/machinery/json';
import { TRIGGER_TIME } from './backends';
import { hasContent, packSlices, type SliceContent } from './packing';

/** The label that names the Service of a slice. */
export const SERVICE_NAME = 'kubernetes.io/service-name';
const MANAGED_BY = 'endpointslice.kubernetes.io/managed-by';

/** What the slices of one Service or Endpoints object should be. */
export interface WantedSlices {
  readonly owner: StoredObject;
  readonly contents: readonly SliceContent[];
  readonly labels: Readonly<Record<string, string>>;
  /** A different trigger time alone causes no write. */
  readonly annotations: Readonly<Record<string, string>>;
}

/** The slices with one value of the `managed-by` label. */
export class SliceWriter {
  /** Queues the Service of a changed slice. */
  readonly watch: Watch;
  readonly #client: Client;
  readonly #manager: string;
  readonly #endpointsMax: number;
  readonly #slicesOf: (key: string) => EndpointSlice[];

  constructor(context: ControllerContext, manager: string, endpointsMax: number) {
    const serviceKeys = ({ metadata: { namespace, labels = {} } }: EndpointSlice): string[] =>
      labels[MANAGED_BY] === manager ? [keyIn(namespace, labels[SERVICE_NAME] ?? '')] : [];
    this.watch = watch(ENDPOINT_SLICES, serviceKeys);
    this.#client = context.client;
    this.#manager = manager;
    this.#endpointsMax = endpointsMax;
    this.#slicesOf = context.lister(ENDPOINT_SLICES).index(manager, serviceKeys);
  }

  /** Whether a Service has slices. */
  has(key: string): boolean {
    return this.#slicesOf(key).length > 0;
  }

  /** Deletes the slices of a Service. */
  async clear(key: string): Promise<void> {
    await this.#delete(this.#slicesOf(key));
  }

  /** Makes the slices of a Service what they should be. */
  async write(wanted: WantedSlices): Promise<void> {
    const { owner, contents } = wanted;
    // The garbage collector may be deleting the slices, and would have to repeat that forever.
    if (owner.metadata.deletionTimestamp !== undefined && isCollected(owner)) return;
    const stored = this.#slicesOf(keyOf(owner)).filter(
      ({ metadata }) => metadata.deletionTimestamp === undefined,
    );
    const own = stored.filter((slice) => isControlledBy(slice, owner));
    const { slices, surplus } = packSlices(contents, own, this.#endpointsMax);
    try {
      await settleAll(slices.map((each) => this.#put(wanted, each.content, each.stored)));
    } catch (error) {
      if (!isNamespaceTerminating(error)) throw error;
    }
    await this.#delete([...surplus, ...stored.filter((slice) => !isControlledBy(slice, owner))]);
  }

  async #put(
    { owner, annotations, ...wanted }: WantedSlices,
    content: SliceContent,
    stored: EndpointSlice | undefined,
  ): Promise<void> {
    const { name, namespace } = owner.metadata;
    const labels = { ...wanted.labels, [SERVICE_NAME]: name, [MANAGED_BY]: this.#manager };
    if (stored === undefined) {
      const ownerReferences = [controllerRef(owner)];
      const metadata = {
        generateName: `${name}-`,
        namespace,
        labels,
        annotations,
        ownerReferences,
      };
      await this.#client.create(ENDPOINT_SLICES, { metadata, ...content });
      return;
    }
    const { metadata } = stored;
    const hasAnnotations = Object.entries(annotations).every(
      ([key, value]) => key === TRIGGER_TIME || metadata.annotations?.[key] === value,
    );
    if (hasAnnotations && sameJson(labels, metadata.labels) && hasContent(stored, content)) return;
    await this.#client.update(ENDPOINT_SLICES, {
      metadata: { ...metadata, labels, annotations: { ...metadata.annotations, ...annotations } },
      ...content,
    });
  }

  #delete(slices: readonly EndpointSlice[]): Promise<void> {
    return settleAll(slices.map((slice) => this.#client.delete(ENDPOINT_SLICES, slice)));
  }
}

function isCollected({ metadata: { finalizers = [] } }: StoredObject): boolean {
  return finalizers.includes('foregroundDeletion') || finalizers.includes('orphan');
}
