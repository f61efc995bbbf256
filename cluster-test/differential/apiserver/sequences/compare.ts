/** Finds the differences of a sequence, up to the step after which the two objects differ. */
import { objectAt, objectsAt, textAt } from '../../../../apiserver/machinery/fields';
import { sameJson } from '../../../../apiserver/machinery/json';
import type { Json } from '../../../../apiserver/machinery/object';
import { compare, compareJson, matchesAllowance, type Difference } from '../compare';
import { isUnexplained, type Finding } from '../run';
import { ALLOWED_IN_SEQUENCES } from './allowed-differences';
import type { MaskedStep } from './masks';
import { describeStep, type Sequence } from './sequence';

type Steps = readonly (MaskedStep | undefined)[];

/** The findings, and how many steps were compared. */
export interface SequenceComparison {
  readonly findings: readonly Finding[];
  readonly comparedSteps: number;
}

/** Compares two masked transcripts. */
export function compareSequence(
  sequence: Sequence,
  ours: Steps,
  theirs: Steps,
): SequenceComparison {
  const findings: Finding[] = [];
  const history: string[] = [];
  for (const [step, written] of sequence.steps.entries()) {
    const our = ours[step];
    const their = theirs[step];
    if (our === undefined || their === undefined) continue;
    const call = written.kind === 'repeat' ? (sequence.steps[written.step] ?? written) : written;
    const caseName = `${sequence.target.name}: ${describeStep(call)}`;
    const isRemoval = objectsAt(their.events).some((event) => event['type'] === 'DELETED');
    const isStored = objectsAt(their.events).length > 0;
    history.push(`${describeStep(call)} ${their.response.code}${isStored ? ' stored' : ''}`);
    const allowances = ALLOWED_IN_SEQUENCES.filter(
      (each) =>
        (isRemoval || each.isOnRemoval !== true) &&
        (each.history?.test(history.join('\n')) ?? true),
    );
    const explained = (difference: Difference): Finding => ({
      ...difference,
      step,
      allowance: allowances.find((each) => matchesAllowance(each, caseName, difference))?.reason,
    });
    const ofResponse = compareResponses(our, their).map(explained);
    const ofEvents = compareJson(our.events, their.events, '').map((each) =>
      explained({ ...each, aspect: 'events' }),
    );
    // An event repeats the response, and with it its differences.
    const isRepeated = ofResponse.some(isUnexplained);
    findings.push(...ofResponse, ...(isRepeated ? [] : ofEvents));
    if (our.response.code === their.response.code)
      findings.push(...compareAudit(our, their).map(explained));
    if (ofEvents.length > 0) return { findings, comparedSteps: step + 1 };
  }
  return { findings, comparedSteps: sequence.steps.length };
}

/** The messages that programs match on: those of these codes, and these causes of a 422. */
const EXACT_CODES: readonly number[] = [403, 404, 409, 410];
const EXACT_CAUSES = /immutable|may not (change|be changed)|can ?not (be )?change|being deleted/;

/** Kubernetes prints a Go value, with its own names and zero values, and some changes as a diff. */
const PRINTED_STRUCTURE =
  /(?<=Invalid value: )(null|\\?"(null|20[\d:T-]+Z)?\\?"|[\d :-]+\+0000 UTC|[[{].*?[\]}]|(\[\])?v?\w*\.?\w+[({].*?[)}])(?=: [a-z`])/gs;
const PRINTED_DIFF = /\n(@@|\s*core\.).*?(?= \| |$)|\n(?= \| |$)/gs;

function withoutStructures(message: string): string {
  return message.replace(PRINTED_STRUCTURE, '<structure>').replace(PRINTED_DIFF, '');
}

function compareResponses(
  { response: our }: MaskedStep,
  { response: their }: MaskedStep,
): readonly Difference[] {
  const differences = compare(our, their).flatMap((each): readonly Difference[] => {
    if (each.aspect !== 'wording') return [each];
    const [keelson = '', reference = ''] = [each.keelson, each.reference].map(withoutStructures);
    if (keelson === reference) return [];
    const isExact =
      EXACT_CODES.includes(their.code) ||
      (!each.at.startsWith('patch ') && EXACT_CAUSES.test(reference));
    return [{ ...each, keelson, reference, aspect: isExact ? 'message' : 'wording' }];
  });
  const keelson = textAt(our.body, 'message');
  const reference = textAt(their.body, 'message');
  const isExact = EXACT_CODES.includes(their.code);
  if (differences.length > 0 || keelson === reference || !isExact) return differences;
  return [{ aspect: 'message', at: 'the list of causes', keelson, reference }];
}

function compareAudit(our: MaskedStep, their: MaskedStep): readonly Difference[] {
  const differences = compareJson(auditOf(our), auditOf(their), '');
  return differences.map((each) => ({ ...each, aspect: 'audit' }));
}

/** The audit events, with a placeholder for each part that repeats the server's own response. */
function auditOf({ audit, response: { body } }: MaskedStep): Json {
  const repeated = (value: Json | undefined, part: Json | undefined): Json | undefined =>
    value !== undefined && sameJson(value, part) ? '<as in the response>' : value;
  return objectsAt(audit).map((event) => {
    const { responseObject, responseStatus } = event;
    const { message, details, ...rest } = objectAt(responseStatus);
    // keelson omits the text of such a failure, which may quote an object (K96).
    if (event['level'] === 'Metadata' && rest['status'] === 'Failure') {
      return { ...event, responseStatus: rest };
    }
    const status = {
      ...rest,
      message: repeated(message, objectAt(body)['message']),
      details: repeated(details, objectAt(body)['details']),
    };
    return {
      ...event,
      responseObject: repeated(responseObject, body),
      responseStatus: responseStatus && status,
    };
  });
}
