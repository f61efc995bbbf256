/** The pulls of one term of the kubelet. They run in the background, and end with their Pod. */
import { childSignal } from '../../../base/async/child-signal';
import { keyOf, type EventRecorder, type Pod } from '../../../apiserver/controllers';
import type { SimulationContext } from '../../context';
import { normal, warning, type Notice } from '../../notices';
import { IMAGE_REFERENCE } from '../../patterns';
import type { ImageStore } from '../../pod-runtime';
import type { ImageView, ProcessView, PullAttempt } from '../process-view';
import type { SimulatedContainer } from '../simulated-container';
import { mountedVolumes } from './container-launch';

/** The latest attempt of a container. */
interface Pull {
  /** The container's image when the pull began. */
  readonly image: string | undefined;
  readonly cancel: () => void;
  attempt: PullAttempt;
}

/** Knows which images a container must pull, and how that has gone. */
export class ImagePulls {
  readonly #context: SimulationContext;
  readonly #events: EventRecorder;
  readonly #images: ImageStore;
  readonly #pull: NonNullable<ImageStore['pull']>;
  /** By the Pod's uid, and then by the container's name. */
  readonly #pulls = new Map<string, Map<string, Pull>>();
  readonly #running = new Set<Promise<void>>();

  constructor(
    context: SimulationContext,
    images: ImageStore,
    pull: NonNullable<ImageStore['pull']>,
  ) {
    this.#context = context;
    this.#events = context.recorder('kubelet');
    this.#images = images;
    this.#pull = pull;
  }

  viewOf(container: SimulatedContainer, known: ImageView | undefined): ProcessView['pulls'] {
    const { pod, spec } = container;
    const latest = this.#pulls.get(pod.metadata.uid)?.get(spec.name);
    return {
      wanted: this.#wanted(container, known),
      attempt: latest?.image === spec.image ? latest?.attempt : undefined,
    };
  }

  /** Begins to pull what the container's view has wanted. The outcome wakes its Pod. */
  begin(container: SimulatedContainer, restartCount: number): void {
    const { pod, spec, process: view } = container;
    const { wanted = [], attempt: before } = view?.pulls ?? {};
    const pulls = this.#pulls.getOrInsertComputed(pod.metadata.uid, () => new Map());
    pulls.get(spec.name)?.cancel();
    const { signal, end } = childSignal(this.#context.signal);
    const pull: Pull = {
      image: spec.image,
      cancel: end,
      attempt: { kind: 'pulling', restartCount },
    };
    pulls.set(spec.name, pull);
    const running = this.#pullAll(container, wanted, signal).then((failure) => {
      const failures = 1 + (before?.kind === 'failed' ? before.failures : 0);
      const atMs = this.#context.clock.wallMs();
      pull.attempt =
        failure === undefined
          ? { kind: 'pulled', restartCount, images: wanted }
          : { kind: 'failed', restartCount, ...failure, failures, atMs };
      if (!signal.aborted) this.#context.queue.add(keyOf(pod));
      this.#running.delete(running);
      end();
    });
    this.#running.add(running);
  }

  /** Cancels the pulls of a Pod that has ended. */
  forget({ metadata }: Pod): void {
    for (const { cancel } of this.#pulls.get(metadata.uid)?.values() ?? []) cancel();
    this.#pulls.delete(metadata.uid);
  }

  /** Resolves once no pull has a process or a file left. */
  async close(): Promise<void> {
    for (const pulls of this.#pulls.values()) for (const { cancel } of pulls.values()) cancel();
    await Promise.all(this.#running);
  }

  /** k8s: the images of volumes come first. A mapped image is never pulled. */
  #wanted({ pod, spec, rule }: SimulatedContainer, known: ImageView | undefined): string[] {
    const { image = '', imagePullPolicy } = spec;
    if (rule?.action === 'pull-error' || !IMAGE_REFERENCE.test(image)) return [];
    const asksRegistry = (policy: string | undefined, isPresent: boolean): boolean =>
      policy === 'Always' || (policy !== 'Never' && !isPresent);
    const ofVolumes = mountedVolumes(pod, spec).flatMap(({ image: source }) => {
      const { reference, pullPolicy } = source ?? {};
      if (reference === undefined) return [];
      return asksRegistry(pullPolicy, this.#images.loaded(reference) !== undefined)
        ? reference
        : [];
    });
    const isWanted = known !== undefined && asksRegistry(imagePullPolicy, known.kind === 'loaded');
    return [...new Set([...ofVolumes, ...(isWanted ? [image] : [])])];
  }

  /** Resolves with the first failure. */
  async #pullAll(
    { pod, fieldPath }: SimulatedContainer,
    images: readonly string[],
    signal: AbortSignal,
  ): Promise<{ readonly image: string; readonly cause: string } | undefined> {
    const { realClock } = this.#context;
    const record = ({ type, reason, message }: Notice): void => {
      if (signal.aborted) return;
      this.#events[type](pod, reason, message, { fieldPath, host: pod.spec.nodeName });
    };
    for (const image of images) {
      record(normal('Pulling', `Pulling image "${image}"`));
      const startMs = realClock.monotonicMs();
      try {
        const bytes = await this.#pull(image, signal);
        const ms = Math.round(realClock.monotonicMs() - startMs);
        const time = ms < 1000 ? `${ms}ms` : `${ms / 1000}s`;
        const details = `in ${time} (${time} including waiting). Image size: ${bytes} bytes.`;
        record(normal('Pulled', `Successfully pulled image "${image}" ${details}`));
      } catch (error) {
        const cause = (error as Error).message;
        record(warning('Failed', `Failed to pull image "${image}": ${cause}`));
        return { image, cause };
      }
    }
    return undefined;
  }
}
