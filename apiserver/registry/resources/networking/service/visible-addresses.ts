/** The IPAddresses that clients see: all but the hidden ones (see `service-commit.ts`). */
import type { SelectionPredicate, Storage } from '../../../../storage';
import { HIDDEN_LABEL, isHidden } from './claim';

type Reader = Pick<Storage, 'get' | 'list' | 'watch'>;

/** To a watch, an address is added when it is shown, and deleted when it is hidden. */
export function visibleAddresses(reader: Reader): Reader {
  return {
    async get(...request) {
      const stored = await reader.get(...request);
      return isHidden(stored?.object) ? undefined : stored;
    },
    async list(request) {
      // A selector would cost a page its `remainingItemCount`, so only pages are filtered here.
      if (request.limit === 0) {
        return reader.list({ ...request, predicate: onlyVisible(request.predicate) });
      }
      const page = await reader.list(request);
      return { ...page, items: page.items.filter(({ object }) => !isHidden(object)) };
    },
    watch: (request) => reader.watch({ ...request, predicate: onlyVisible(request.predicate) }),
  };
}

function onlyVisible(predicate: SelectionPredicate): SelectionPredicate {
  return {
    ...predicate,
    isEverything: false,
    matches: (object) => !isHidden(object) && predicate.matches(object),
    matchesAttributes: (attributes) =>
      attributes.labels[HIDDEN_LABEL] === undefined && predicate.matchesAttributes(attributes),
  };
}
