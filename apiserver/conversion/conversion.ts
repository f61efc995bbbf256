/** What a resource supplies to have its stored objects served in one version. */
import type { Flow } from '../../base/async/scheduler';
import type { KubernetesObject } from '../machinery/object';
import { ApiError } from '../machinery/status';
import type { SelectableField, ValueFormat } from '../storage';

/** The conversion between stored objects and one served version. */
export interface StorageConversion {
  /** The served version. */
  readonly apiVersion: string;
  /** How objects of the served version are encoded. */
  readonly format: ValueFormat;
  /**
   * The part of a read that needs no I/O. Returns its argument if that can be served as it is.
   * A result in another version than the served one goes on to `webhook`.
   */
  fromStorage(object: KubernetesObject): KubernetesObject;
  /** Whether `fromStorage` would change nothing for now, so that objects need not be parsed. */
  readonly isIdle?: () => boolean;
  /** Adds what `fromStorage` left out of the stored object to the one that replaces it. */
  readonly restore?: (object: KubernetesObject, stored: KubernetesObject) => KubernetesObject;
  /** Undefined if objects are written as they are. */
  readonly toStorage?:
    ((object: KubernetesObject, signal?: AbortSignal) => Promise<KubernetesObject>) | undefined;
  readonly webhook?: WebhookConversion | undefined;
  /** Before this resourceVersion, selectable fields may have had other defaults. */
  readonly defaultsSince?: string;
}

/** Conversion by a webhook, which may change labels and move selectable fields. */
export interface WebhookConversion {
  /** The selectable fields of the served version. */
  readonly selectable: readonly SelectableField[];
  /** Converts to the served version, in order. Rejects with a {@link ConversionError}. */
  convert(
    objects: readonly KubernetesObject[],
    signal: AbortSignal | undefined,
    flow: Flow,
  ): Promise<readonly KubernetesObject[]>;
}

/** A failed conversion. As in Kubernetes, it is a 500 without a reason. */
export class ConversionError extends ApiError {
  constructor(message: string, cause?: unknown) {
    super({ code: 500, reason: '', message, cause });
  }
}
