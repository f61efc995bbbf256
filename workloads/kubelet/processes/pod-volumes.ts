/** Keeps the volumes in a Pod's sandbox equal to their sources. */
import { isDeepStrictEqual } from 'node:util';
import type { Cancel } from '../../../base/ports/clock';
import type { Pod, Volume } from '../../../apiserver/controllers';
import type { SimulationContext } from '../../context';
import { nodePathOf } from '../../node-options';
import type { PodSandbox, VolumeFile } from '../../pod-runtime';
import { claimsOf } from '../../scheduler';
import type { ClaimData, HostPath } from './claim-data';
import { PodTokens } from './pod-tokens';
import { projectionsOf, volumeFiles, type VolumeParts } from './volume-files';

/**
 * The interval at which tokens are compared with the cluster's time. A timer of that clock would
 * cost an advance one of its limited steps for each renewal.
 */
const TOKEN_CHECK_MS = 500;

export class PodVolumes {
  readonly #context: SimulationContext;
  readonly #claims: ClaimData;
  readonly #sandbox: PodSandbox;
  readonly #onTokenDue: () => void;
  readonly #tokens: PodTokens;
  readonly #written = new Map<string, readonly VolumeFile[] | undefined>();
  /** By name, whether a `hostPath` volume is mounted. */
  readonly hostPaths = new Map<string, boolean>();
  #cancelCheck: Cancel | undefined;

  constructor(
    { context, claims }: { context: SimulationContext; claims: ClaimData },
    sandbox: PodSandbox,
    onTokenDue: () => void,
  ) {
    this.#context = context;
    this.#claims = claims;
    this.#sandbox = sandbox;
    this.#onTokenDue = onTokenDue;
    this.#tokens = new PodTokens(context);
  }

  /** Creates or updates a volume. Resolves with the problem, if any; its files then stay. */
  async write(volume: Volume, parts: Omit<VolumeParts, 'tokenOf'>): Promise<string | undefined> {
    const { name } = volume;
    try {
      for (const { serviceAccountToken } of projectionsOf(volume) ?? []) {
        if (serviceAccountToken) await this.#tokens.refresh(parts.pod, serviceAccountToken);
      }
      if (this.#tokens.renewMs < Infinity) this.#checkTokensLater();
      const files = volumeFiles(volume, { ...parts, tokenOf: this.#tokens.tokenOf });
      if (this.#written.has(name) && isDeepStrictEqual(this.#written.get(name), files)) return;
      const claim = claimsOf(parts.pod).find((use) => use.volume === name);
      const onNode = (source: HostPath): boolean => this.#mountOnNode(parts.pod, name, source);
      if (claim !== undefined) this.#claims.mount(parts.pod, claim, this.#sandbox, onNode);
      else if (volume.hostPath !== undefined) this.hostPaths.set(name, onNode(volume.hostPath));
      else await this.#sandbox.writeVolume(name, files);
      this.#written.set(name, files);
      return undefined;
    } catch (error) {
      return `MountVolume.SetUp failed for volume "${name}" : ${(error as Error).message}`;
    }
  }

  /** Whether the volume has been created. */
  has(name: string): boolean {
    return this.#written.has(name);
  }

  close(): void {
    this.#cancelCheck?.();
  }

  #mountOnNode({ spec }: Pod, name: string, source: HostPath): boolean {
    const path = nodePathOf(this.#context.workloads.nodes, spec.nodeName, source);
    return path !== undefined && this.#sandbox.nodeVolume(name, path);
  }

  #checkTokensLater(): void {
    const { clock, realClock } = this.#context;
    this.#cancelCheck?.();
    this.#cancelCheck = realClock.after(TOKEN_CHECK_MS, () => {
      if (clock.wallMs() >= this.#tokens.renewMs) this.#onTokenDue();
      this.#checkTokensLater();
    });
  }
}
