/**
 * Accepts the names of CRDs and establishes them (K89). Only this controller decides, on one API
 * server at a time, so two CRDs never get the same name, whichever servers created them.
 */
import { readNames, withConformance, withNamesJudged } from '../crd/schema';
import type { FeatureGates } from '../features';
import { conditionOf, objectAt } from '../machinery/fields';
import { sameJson } from '../machinery/json';
import type { JsonObject } from '../machinery/object';
import { formatTime } from '../machinery/time';
import { conversionCaErrors } from '../registry';
import { DEFINITIONS, type DefinitionSummary } from './definitions';
import { keyOf, watchChanges, type Controller, type ControllerContext } from './framework';

export function definitionNames(
  { client, lister, clock }: ControllerContext,
  gates: FeatureGates,
): Controller {
  const definitions = lister(DEFINITIONS);
  const holding = definitions.index('accepted name', (each) => namesOf(each, acceptedOf(each)));
  const waitingIn = definitions.index('waiting', (each) =>
    isWaiting(each) ? [each.spec.group] : [],
  );
  return {
    for: DEFINITIONS,
    watches: [
      // Other CRDs may be waiting for the names that this one gives up.
      watchChanges(DEFINITIONS, (previous, current) =>
        previous === undefined || sameJson(acceptedOf(previous), current && acceptedOf(current))
          ? []
          : waitingIn(previous.spec.group).map(keyOf),
      ),
    ],
    workers: 1,
    async reconcile(name) {
      const definition = definitions.get(name);
      if (definition === undefined) return;
      const asked = namesOf(definition, objectAt(definition, 'spec', 'names'));
      const taken = [...new Set(asked.flatMap((each) => holding(each)))]
        .filter((other) => other !== definition)
        .map((other) => readNames(acceptedOf(other)));
      const now = formatTime(clock.wallMs());
      const hasInvalidCaBundle = conversionCaErrors(definition).length > 0;
      const isSkipped = hasStaleConflict(definition) && !gates.isEnabled('CrdNamesJudgedAgain');
      const named = isSkipped
        ? definition
        : withNamesJudged(definition, taken, now, { hasInvalidCaBundle });
      const judged = withConformance(named, definition.conformance, now);
      if (judged === definition) return;
      const { acceptedNames, conditions } = objectAt(judged, 'status');
      const { resourceVersion } = definition.metadata;
      // A merge patch keeps the lists that it does not name.
      const names = { shortNames: null, categories: null, ...objectAt(acceptedNames) };
      const body = { metadata: { resourceVersion }, status: { acceptedNames: names, conditions } };
      await client.patch(DEFINITIONS, definition, body, { subresource: 'status' });
    },
  };
}

function acceptedOf({ status }: DefinitionSummary): DefinitionSummary['status'] {
  return objectAt(status, 'acceptedNames');
}

/** Each of these names, qualified by the CRD's group. */
function namesOf({ spec }: DefinitionSummary, names: JsonObject): readonly string[] {
  const { plural, singular, shortNames, kind, listKind } = readNames(names);
  return [plural, singular, ...shortNames, kind, listKind].map((name) => `${name}.${spec.group}`);
}

function isWaiting(definition: DefinitionSummary): boolean {
  return !sameJson(definition.spec['names'], acceptedOf(definition));
}

/** Whether the name that was refused has been taken out of the spec. */
function hasStaleConflict(definition: DefinitionSummary): boolean {
  return !isWaiting(definition) && conditionOf(definition, 'NamesAccepted')?.['status'] === 'False';
}
