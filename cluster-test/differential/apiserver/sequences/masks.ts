/**
 * Makes two servers' transcripts comparable. A uid, a revision and the time of a field manager are
 * named by the step that made them, so the comparison sees whether and when each changed.
 */
import { objectAt, textAt } from '../../../../apiserver/machinery/fields';
import type { Json } from '../../../../apiserver/machinery/object';
import { normalise, type NormalResponse } from '../normalise';
import type { Transcript } from './play';
import type { Sequence } from './sequence';

/** A step's response, watch events and audit events, with masked values. */
export interface MaskedStep {
  readonly response: NormalResponse;
  readonly events: Json;
  readonly audit: Json;
}

/** A revision after the name of its field, in JSON, in a message, or in JSON within a message. */
const REVISION =
  /((?:resourceVersion\\*":\\*"|resourceVersion","value":")|Version in [\w ]+?[(:] ?)(\d+)/g;
const STEP_TIME = /("(?:time|creationTimestamp)":")(20[2-9][\d-]+T[\d:]+Z)/g;
const AUDIT_TIME = /("(?:requestReceived|stage)Timestamp":")[^"]+/g;
const LIST_REVISION = /(List",[^{]*"metadata":\{[^{}]*"resourceVersion":")\d+/g;
const CUSTOM_LIST_REVISION = /("kind":"\w+List","metadata":\{[^{}]*"resourceVersion":")\d+/g;

/** kube-apiserver adds these to the audit event of a slow request. */
const LATENCIES = /"apiserver\.latency\.k8s\.io\/[^"]+":"[^"]+",/g;

/** keelson's controllers have other names, and divide their fields differently. */
const OWN_MANAGERS = /^(keelson-|kube-apiserver$)/;

/** The masked steps; undefined for one that is not compared. */
export function mask(
  sequence: Sequence,
  transcript: Transcript,
  namespace: string,
): readonly (MaskedStep | undefined)[] {
  const { isControlled } = sequence.target;
  const names = namesOf(transcript);
  const sent = JSON.stringify([sequence.manifest, sequence.steps]);
  const timeOf = (time: string): string => {
    const second = Date.parse(time) / 1000;
    const step = transcript.findIndex(
      (each) => each !== null && each.seconds[0] <= second && second <= each.seconds[1],
    );
    return step < 0 ? time : `<step ${step}>`;
  };
  const named = (text: string): string =>
    text
      .replaceAll(namespace, '$NS')
      .replace(LATENCIES, '')
      .replace(AUDIT_TIME, '$1<now>')
      .replace(LIST_REVISION, '$1<list>')
      .replace(CUSTOM_LIST_REVISION, '$1<list>')
      .replace(STEP_TIME, (_, field: string, time: string) => field + timeOf(time))
      .replace(REVISION, (_, field: string, value: string) => field + (names.get(value) ?? value))
      .replace(/[\da-f]{8}-[\da-f-]{27}/g, (uid) => names.get(uid) ?? uid);
  return transcript.map((record) => {
    if (record === null) return undefined;
    const { response, events, audit } = record;
    // A controller may or may not write between the response and the read of the object.
    const unsettled = (text: string): string =>
      isControlled ? text.replace(/<revision [\d.]+>/g, '0') : text;
    const texts = [
      unsettled(named(response.text)),
      named(JSON.stringify(events)),
      unsettled(named(audit)),
    ];
    const warnings = response.warnings.map(named);
    const [masked, ofWatch, ofAudit] = normalise(
      texts.map((text) => ({ code: response.code, warnings, text })),
      sent,
      isControlled ? { ignoredManagers: OWN_MANAGERS } : { keepsManagerOrder: true },
    );
    return masked && { response: masked, events: ofWatch?.body ?? [], audit: ofAudit?.body ?? [] };
  });
}

/** The name of each uid and revision that the watch saw. */
function namesOf(transcript: Transcript): ReadonlyMap<string, string> {
  const names = new Map<string, string>();
  for (const [step, record] of transcript.entries()) {
    for (const [index, event] of (record?.events ?? []).entries()) {
      const metadata = objectAt(event, 'object', 'metadata');
      const uid = textAt(metadata, 'uid');
      if (!names.has(uid)) names.set(uid, `<uid of step ${step}>`);
      names.set(textAt(metadata, 'resourceVersion'), `<revision ${step}.${index}>`);
    }
  }
  return names;
}
