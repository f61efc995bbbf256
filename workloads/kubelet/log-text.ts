/** The log of a simulated container, and the options of `pods/log` that shape it. Pure. */
import type { ContainerStateTerminated, ContainerStatus, Pod } from '../../apiserver/controllers';
import { badRequest } from '../../apiserver/machinery/status';
import { parseTime } from '../../apiserver/machinery/time';
import { storedLogs } from './log-annotation';
import { containerStatusOf } from './simulated-container';

/** One run of a container. */
export interface Run {
  readonly containerId: string | undefined;
  readonly startedAt: string;
  readonly isRunning: boolean;
}

/** Selects and formats lines. */
export interface LogFormat {
  readonly sinceMs: number;
  readonly tailLines: number;
  readonly hasTimestamps: boolean;
}

/** All options of a request for a log. */
export interface LogOptions extends LogFormat {
  readonly bytesMax: number;
  readonly isFollowed: boolean;
  readonly signal: AbortSignal;
}

/** The output of a run; undefined unless it is a process's. */
export type ProcessLog = (
  pod: Pod,
  container: string,
  run: Run,
  options: LogOptions,
) => AsyncIterable<Uint8Array> | undefined;

const WAITING_FOR_IMAGE: ReadonlyMap<string | undefined, string> = new Map([
  ['ErrImagePull', "image can't be pulled"],
  ['ImagePullBackOff', 'trying and failing to pull image'],
]);

/** The run whose log a request gets. Throws the kubelet's 400 if there is none. */
export function selectRun(pod: Pod, container: string, which: 'current' | 'previous'): Run {
  const subject = `container "${container}" in pod "${pod.metadata.name}"`;
  const status = containerStatusOf(pod, container);
  const last = status?.lastState?.terminated;
  if (which === 'previous') {
    if (last === undefined) throw badRequest(`previous terminated ${subject} not found`);
    return endedRun(last);
  }
  const { running, terminated, waiting } = status?.state ?? {};
  if (running !== undefined) {
    return {
      containerId: status?.containerID,
      startedAt: running.startedAt ?? '',
      isRunning: true,
    };
  }
  if (terminated?.containerID !== undefined) return endedRun(terminated);
  if (last !== undefined) return endedRun(last);
  if (terminated !== undefined) throw badRequest(`${subject} is terminated`);
  const reason = WAITING_FOR_IMAGE.get(waiting?.reason) ?? waiting?.reason ?? 'ContainerCreating';
  throw badRequest(`${subject} is waiting to start: ${reason}`);
}

/** Whether the container is still in this run. */
export function continuesRun(status: ContainerStatus | undefined, run: Run): boolean {
  return status?.state?.running !== undefined && status.containerID === run.containerId;
}

/** What a rule has given to the run, or else one line that says why there is no more. */
export function logOf(pod: Pod, container: string, run: Run): string {
  const text = storedLogs(pod).get(run.containerId ?? '');
  return text ?? `keelson simulates container "${container}": nothing is executed`;
}

/** All lines count as written at the start of the run. */
export function formatLog(text: string, { startedAt }: Run, format: LogFormat): string {
  if (text === '' || (parseTime(startedAt) ?? 0) < format.sinceMs) return '';
  const lines = text.replace(/\n$/, '').split('\n');
  const prefix = format.hasTimestamps ? startedAt.replace('Z', '.000000000Z ') : '';
  return lines
    .slice(Math.max(0, lines.length - format.tailLines))
    .map((line) => `${prefix}${line}\n`)
    .join('');
}

function endedRun({ containerID, startedAt }: ContainerStateTerminated): Run {
  return { containerId: containerID, startedAt: startedAt ?? '', isRunning: false };
}
