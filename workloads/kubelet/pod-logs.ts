/** Serves `pods/log` for Pods on simulated Nodes, from the Pod or from its process. */
import { utf8 } from '../../base/encoding/bytes';
import type { Clock } from '../../base/ports/clock';
import { Client, NODES, type Pod } from '../../apiserver/controllers';
import type { Loopback, PodLogRequest, PodLogSource } from '../../apiserver/workbench-surface';
import { objectsAt, textAt } from '../../apiserver/machinery/fields';
import { parseTime } from '../../apiserver/machinery/time';
import { isSimulated } from '../simulated-node';
import { storedLogs } from './log-annotation';
import {
  continuesRun,
  formatLog,
  logOf,
  selectRun,
  type LogFormat,
  type ProcessLog,
  type Run,
} from './log-text';
import { containerStatusOf } from './simulated-container';

/** Creates the source of logs for one API server. `clock` is the cluster's. */
export function simulatedLogs(
  loopback: Loopback,
  clock: Clock,
  processLog?: ProcessLog,
): PodLogSource {
  return async (request) => {
    const { query, signal } = request;
    const pod = request.pod as Pod;
    const client = new Client((each) => loopback.send({ ...each, signal }));
    const node = await client.get(NODES, pod.spec.nodeName ?? '');
    if (node === undefined || !isSimulated(node)) return undefined;
    const run = selectRun(
      pod,
      request.container,
      isSet(query, 'previous') ? 'previous' : 'current',
    );
    const format = formatOf(query, clock.wallMs());
    const bytesMax = Number(query.get('limitBytes') ?? Infinity);
    const headers = { 'content-type': 'text/plain' };
    const isFollowed = isSet(query, 'follow');
    const output = processLog?.(pod, request.container, run, {
      ...format,
      bytesMax,
      isFollowed,
      signal,
    });
    if (output !== undefined) return { status: 200, headers, body: output, hasMessages: true };
    const first = utf8(formatLog(logOf(pod, request.container, run), run, format));
    if (!isFollowed || !run.isRunning || first.length >= bytesMax) {
      return { status: 200, headers, body: first.subarray(0, bytesMax) };
    }
    const later = { ...format, sinceMs: 0, tailLines: Infinity };
    async function* body(): AsyncGenerator<Uint8Array> {
      let bytesLeft = bytesMax - first.length;
      yield first;
      for await (const text of changesOfLog(loopback, request, run)) {
        const bytes = utf8(formatLog(text, run, later));
        yield bytes.subarray(0, bytesLeft);
        bytesLeft -= bytes.length;
        if (bytesLeft <= 0) return;
      }
    }
    return { status: 200, headers, body: body(), hasMessages: true };
  };
}

/** Yields the logs that later rules give to the run. Ends with the run, or with the watch. */
async function* changesOfLog(
  loopback: Loopback,
  { pod, container, signal }: PodLogRequest,
  run: Run,
): AsyncGenerator<string> {
  const { namespace = '', name = '' } = pod.metadata;
  const path = `/api/v1/namespaces/${namespace}/pods`;
  // The Pod's own resourceVersion may be too old to watch from; the collection's is not.
  const fieldSelector = `metadata.name=${name}`;
  const list = await loopback.send({ method: 'GET', path, query: { fieldSelector }, signal });
  const [listed] = objectsAt(list, 'items');
  const query = { fieldSelector, resourceVersion: textAt(list, 'metadata', 'resourceVersion') };
  async function* states(): AsyncGenerator<Pod> {
    if (listed === undefined) return;
    yield listed as Pod;
    for await (const { type, object } of loopback.watch({ path, query, signal })) {
      if (type === 'DELETED') return;
      yield object as Pod;
    }
  }
  let known = storedLogs(pod as Pod).get(run.containerId ?? '');
  for await (const state of states()) {
    const text = storedLogs(state).get(run.containerId ?? '');
    if (text !== undefined && text !== known) yield text;
    known = text;
    if (!continuesRun(containerStatusOf(state, container), run)) return;
  }
}

/** k8s: any value but `false` and `0` is true. */
function isSet(query: URLSearchParams, name: string): boolean {
  return !['false', '0'].includes(query.get(name)?.toLowerCase() ?? 'false');
}

function formatOf(query: URLSearchParams, nowMs: number): LogFormat {
  const sinceSeconds = Number(query.get('sinceSeconds') ?? Infinity);
  // Start times have whole seconds.
  const recentMs = (Math.floor(nowMs / 1000) - sinceSeconds) * 1000;
  return {
    sinceMs: parseTime(query.get('sinceTime') ?? '') ?? recentMs,
    tailLines: Number(query.get('tailLines') ?? Infinity),
    hasTimestamps: isSet(query, 'timestamps'),
  };
}
