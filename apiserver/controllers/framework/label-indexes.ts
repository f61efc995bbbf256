/** Indexes that pair selectors with the objects that they select, without a scan of a namespace. */
import type { LabelSelector } from './generated/objects';
import type { StoredObject } from './kinds';
import type { Lister } from './lister';
import { selectorMatcher } from './objects';

type Labels = Readonly<Record<string, string>>;

/**
 * Returns a lookup of the objects in a labelled one's namespace whose selector selects it. A kind
 * must always be given the same `selectorOf`. Call it while creating the controller.
 */
export function selectorsIndex<T extends StoredObject>(
  lister: Lister<T>,
  selectorOf: (object: T) => LabelSelector | undefined,
): (labelled: StoredObject) => T[] {
  const withTerm = lister.index('.selector', (object) => {
    const selector = selectorOf(object);
    if (selector === undefined) return [];
    const { namespace = '' } = object.metadata;
    // All labels of a selector must match, so it is enough to look among those of one.
    const terms = termsOf(namespace, selector.matchLabels);
    return terms.length === 0 ? [namespace] : terms.slice(0, 1);
  });
  return ({ metadata: { namespace = '', labels } }) =>
    [namespace, ...termsOf(namespace, labels)]
      .flatMap((term) => withTerm(term))
      .filter((object) => selectorMatcher(selectorOf(object))(labels));
}

/**
 * Returns a lookup of the objects in a namespace that have all of these labels. Call it while
 * creating the controller. It costs an entry for each label of each object.
 */
export function labelsIndex<T extends StoredObject>(
  lister: Lister<T>,
): (namespace: string | undefined, matchLabels: Labels | undefined) => T[] {
  const withTerm = lister.index('.label', ({ metadata }) =>
    termsOf(metadata.namespace ?? '', metadata.labels),
  );
  return (namespace = '', matchLabels) => {
    const [term] = termsOf(namespace, matchLabels);
    const matches = selectorMatcher({ matchLabels });
    const candidates = term === undefined ? lister.inNamespace(namespace) : withTerm(term);
    return candidates.filter(({ metadata }) => matches(metadata.labels));
  };
}

function termsOf(namespace: string, labels: Labels = {}): string[] {
  return Object.entries(labels).map(([key, value]) => `${namespace}/${key}=${value}`);
}
