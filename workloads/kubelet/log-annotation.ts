/**
 * The logs that rules give to containers, kept in an annotation of the Pod. They thus outlive the
 * rule, as a failed Job's must, and any API server can serve them. Pure.
 */
import type { Pod } from '../../apiserver/controllers';
import { objectsAt, textAt, textsAt } from '../../apiserver/machinery/fields';
import { parseJsonText } from '../../apiserver/machinery/json';
import { containerStatusOf, type SimulatedContainer } from './simulated-container';

/** A JSON list of `{ text, containerIDs }`. */
export const LOGS_ANNOTATION = 'keelson.dev/logs';

/** The stored logs by container ID. */
export function storedLogs({ metadata }: Pod): ReadonlyMap<string, string> {
  const annotation = metadata.annotations?.[LOGS_ANNOTATION];
  const parsed = annotation === undefined ? undefined : parseJsonText(annotation);
  if (parsed === undefined || parsed.kind === 'invalid') return new Map();
  return new Map(
    objectsAt(parsed.value).flatMap((entry) =>
      textsAt(entry, 'containerIDs').map((id) => [id, textAt(entry, 'text')]),
    ),
  );
}

/** The annotation for each container's current and previous run; undefined if none has logs. */
export function logsAnnotation(
  pod: Pod,
  containers: readonly SimulatedContainer[],
): string | undefined {
  const stored = storedLogs(pod);
  const idsByText = new Map<string, Set<string>>();
  const keep = (id: string | undefined, text = stored.get(id ?? '')): void => {
    if (id === undefined || text === undefined) return;
    idsByText.getOrInsertComputed(text, () => new Set()).add(id);
  };
  for (const { rule, status } of containers) {
    const known = containerStatusOf(pod, status.name);
    const isWriting = (status.state?.running ?? known?.state?.running) !== undefined;
    const previousId = status.lastState?.terminated?.containerID;
    if (previousId !== status.containerID) keep(previousId);
    keep(
      status.containerID,
      isWriting && rule !== undefined && 'logs' in rule ? rule.logs : undefined,
    );
  }
  if (idsByText.size === 0) return undefined;
  return JSON.stringify([...idsByText].map(([text, ids]) => ({ text, containerIDs: [...ids] })));
}
