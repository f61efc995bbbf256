/**
 * IDs of simulated containers. An ID ends with the container's start time in milliseconds, because
 * `startedAt` has whole seconds and the kubelet keeps no state outside the Pod.
 */
import { utf8 } from '../../base/encoding/bytes';
import { emptyHash128, hash128, hash128ToHex } from '../../base/encoding/hash128';
import type { ContainerStatus } from '../../apiserver/controllers';
import { parseTime } from '../../apiserver/machinery/time';

const TIME_DIGITS = 12;
const ID = /^keelson:\/\/[\da-f]{52}([\da-f]{12})$/;

/** 64 hexadecimal digits that depend only on the text. */
export function digestOf(text: string): string {
  const hash = emptyHash128();
  hash128(utf8(text), hash);
  const first = hash128ToHex(hash);
  hash128(utf8(first), hash);
  return first + hash128ToHex(hash);
}

/** The ID of one run of a container. `run` must be unique in the cluster. */
export function containerId(run: string, startedMs: number): string {
  const time = Math.floor(startedMs).toString(16).padStart(TIME_DIGITS, '0');
  return `keelson://${digestOf(run).slice(TIME_DIGITS)}${time}`;
}

/** When a running container started. A status that a user wrote has only `startedAt`. */
export function startedMsOf({ containerID = '', state }: ContainerStatus): number {
  const time = ID.exec(containerID)?.[1];
  if (time !== undefined) return Number.parseInt(time, 16);
  return parseTime(state?.running?.startedAt ?? '') ?? 0;
}
