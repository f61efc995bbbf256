/**
 * Accepts the names of CRDs and establishes them (K89). Only this controller decides, on one API
 * server at a time, so two CRDs never get the same name, whichever servers created them.
 */
import { readNames, withConformance, withNamesJudged } from '../crd/schema';
import { objectAt } from '../machinery/fields';
import { sameJson } from '../machinery/json';
import { formatTime } from '../machinery/time';
import { conversionCaErrors } from '../registry';
import { DEFINITIONS, type DefinitionSummary } from './definitions';
import { keyOf, watchChanges, type Controller, type ControllerContext } from './framework';

export function definitionNames({ client, lister, clock }: ControllerContext): Controller {
  const definitions = lister(DEFINITIONS);
  const inGroup = definitions.index('group', ({ spec }) => [spec.group]);
  return {
    for: DEFINITIONS,
    watches: [
      // Other CRDs may be waiting for the names that this one gives up.
      watchChanges(DEFINITIONS, (previous, current) =>
        previous === undefined || sameJson(acceptedOf(previous), current && acceptedOf(current))
          ? []
          : inGroup(previous.spec.group).filter(isWaiting).map(keyOf),
      ),
    ],
    workers: 1,
    async reconcile(name) {
      const definition = definitions.get(name);
      if (definition === undefined) return;
      const taken = inGroup(definition.spec.group)
        .filter((other) => other !== definition)
        .map((other) => readNames(acceptedOf(other)));
      const now = formatTime(clock.wallMs());
      const hasInvalidCaBundle = conversionCaErrors(definition).length > 0;
      const named = withNamesJudged(definition, taken, now, { hasInvalidCaBundle });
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

function isWaiting(definition: DefinitionSummary): boolean {
  return !sameJson(definition.spec['names'], acceptedOf(definition));
}
