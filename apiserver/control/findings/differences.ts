/**
 * Keeps what the simulation says would differ on a cluster. Its Events end with their namespace or
 * with a reset, and a suite deletes both before anyone asks for findings.
 */
import { clipped } from '../../../base/findings/wording';
import { textAt } from '../../machinery/fields';
import type { ObservedWrite } from '../findings-surface';
import { SKIP_CHECK } from '../finding-contract';
import type { FindingList } from './finding-list';

const REASONS = ['ProcessLimitation', 'NotSimulated'];
/** An Event that lists the fields of a Pod by their cause: `FIELDS (CAUSE); FIELDS (CAUSE)`. */
const FIELD_LIST = /^Not as in a cluster: (.*)$/s;
const COMBINED = /^\(combined from similar events\): /;
const RESOURCES: Readonly<Record<string, string>> = {
  Pod: 'pods',
  ConfigMap: 'configmaps',
  NetworkPolicy: 'networkpolicies.networking.k8s.io',
};
const TEXT_LENGTH_MAX = 1024;

/** Reports an Event that keelson wrote. A text is one finding, which names its latest object. */
export function noteDifference(
  { current }: ObservedWrite,
  list: FindingList,
  timeMs: number,
): void {
  const event = current?.object;
  if (event === undefined || !REASONS.includes(textAt(event, 'reason'))) return;
  const message = textAt(event, 'message').replace(COMBINED, '');
  const subject = textAt(event, 'involvedObject', 'kind');
  const namespace = clipped(textAt(event, 'involvedObject', 'namespace'));
  const name = clipped(textAt(event, 'involvedObject', 'name'));
  const fields = FIELD_LIST.exec(message)?.[1]?.split(/(?<=\)); /);
  const kind = textAt(event, 'action') === SKIP_CHECK ? 'false-pass' : 'limitation';
  for (const whole of fields?.map((each) => `Not honoured: ${each}`) ?? [message]) {
    const text = clipped(whole.replace(/\.?$/, '.'), TEXT_LENGTH_MAX);
    list.report(text, {
      kind,
      message: `${subject} ${namespace}/${name}: ${text}`,
      remedy: '',
      resource: RESOURCES[subject] ?? '',
      namespace,
      name,
      clients: [],
      field: '',
      count: 1,
      timeMs,
      evidence: [],
    });
  }
}
