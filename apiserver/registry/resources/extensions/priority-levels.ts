/** PriorityLevelConfigurations (k8s: flowcontrol/validation). */
import { invalidField } from '../../../machinery/field-error';
import { numberAt, objectAt, textAt } from '../../../machinery/fields';
import type { KubernetesObject } from '../../../machinery/object';
import type { TableCells } from '../../../machinery/table';
import { BOOTSTRAP_PRIORITY_LEVELS } from '../../bootstrap/flow-control';
import type { BuiltinKind } from '../builtin-kind';
import * as fill from '../defaults/fill';
import { column, none, printer } from '../printers/columns';
import { always, validations } from '../validation/change';
import {
  all,
  alwaysOneOf,
  between,
  fields,
  forbidden,
  number,
  object,
  required,
  when,
  type Check,
  type FieldErrors,
} from '../validation/check';
import { flowControlStatus, mandatorySpec } from './flow-schemas';

/** Shuffle sharding deals a hand from this many bits of a hash. */
const HASH_BITS = 60;

const positive = number((value) => value > 0, 'must be positive');

const handFits = object((queuing, at) => {
  const queues = numberAt(queuing, 'queues') ?? 0;
  const hand = numberAt(queuing, 'handSize') ?? 0;
  const reject = (detail: string): FieldErrors => [invalidField(`${at}.handSize`, hand, detail)];
  if (hand <= 0) return reject('must be positive');
  if (hand > queues) return reject(`should not be greater than queues (${queues})`);
  if (Math.log2(queues) * hand <= HASH_BITS) return [];
  const entropy = `required entropy bits of deckSize ${queues} and handSize ${hand}`;
  return reject(`${entropy} should not be greater than ${HASH_BITS}`);
});

const queuing = all(
  fields({
    queueLengthLimit: positive,
    queues: all(
      positive,
      number((value) => value <= 10_000_000, 'must not be greater than 10000000'),
    ),
  }),
  handFits,
);

/** A union: the checks of its fields, by the value of `type`. */
function byType(variants: Readonly<Record<string, Readonly<Record<string, Check>>>>): Check {
  return all(
    fields({ type: alwaysOneOf(...Object.keys(variants)) }),
    ...Object.entries(variants).map(([name, checks]) =>
      when(({ type }) => type === name, fields(checks)),
    ),
  );
}

const shares = {
  nominalConcurrencyShares: number((value) => value >= 0, 'must be a non-negative integer'),
  lendablePercent: between(0, 100),
};

const limited = fields({
  ...shares,
  borrowingLimitPercent: number(
    (value) => value >= 0,
    'if specified, must be a non-negative integer',
  ),
  limitResponse: byType({
    Queue: {
      queuing: required(queuing, 'must not be empty if limited.limitResponse.type is Limited'),
    },
    Reject: { queuing: forbidden('must be nil if limited.limitResponse.type is not Limited') },
  }),
});

const levelSpec = byType({
  Exempt: { limited: forbidden('must be nil if the type is not Limited'), exempt: fields(shares) },
  Limited: {
    exempt: forbidden('must be nil if the type is Limited'),
    limited: required(limited, 'must not be empty when type is Limited'),
  },
});

const exemptByName = object((level) => {
  const type = textAt(level, 'spec', 'type');
  if ((type === 'Exempt') === (textAt(level, 'metadata', 'name') === 'exempt')) return [];
  return [invalidField('spec.type', type, "must be 'Exempt' if and only if `name` is 'exempt'")];
});

const levelPrinter = printer(
  ['Type', 'NominalConcurrencyShares', 'Queues', 'HandSize', 'QueueLengthLimit'].map((name) =>
    column(name),
  ),
  priorityLevelCells,
);

function priorityLevelCells(object: KubernetesObject): TableCells {
  const limited = objectAt(object, 'spec', 'limited');
  const queuing = objectAt(limited, 'limitResponse', 'queuing');
  return [
    textAt(object, 'spec', 'type'),
    numberAt(limited, 'nominalConcurrencyShares') ?? none,
    ...['queues', 'handSize', 'queueLengthLimit'].map((name) => numberAt(queuing, name) ?? none),
  ];
}

/** Describes PriorityLevelConfigurations. */
export const priorityLevelKind: BuiltinKind = {
  group: 'flowcontrol.apiserver.k8s.io',
  kind: 'PriorityLevelConfiguration',
  generationFields: ['spec'],
  defaults: fill.inside(
    'spec',
    fill.when(
      ({ type }) => type === 'Exempt',
      fill.ensured('exempt', fill.absent({ lendablePercent: 0, nominalConcurrencyShares: 0 })),
    ),
    fill.inside(
      'limited',
      fill.absent({ lendablePercent: 0, nominalConcurrencyShares: 30 }),
      fill.inside(
        'limitResponse',
        fill.inside('queuing', fill.nonzero({ handSize: 8, queueLengthLimit: 50, queues: 64 })),
      ),
    ),
  ),
  validate: validations(
    always(exemptByName, fields({ spec: levelSpec })),
    mandatorySpec(BOOTSTRAP_PRIORITY_LEVELS),
  ),
  validateStatusUpdate: always(flowControlStatus),
  statusKeepsMetadata: 'wholly',
  printer: levelPrinter,
};
