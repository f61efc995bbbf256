/**
 * The terms by which watches and changes find each other: an object's path, or the value of an
 * indexed field. A watch that has such a term sees only changes that have it too.
 */
import { pointPath, type KvResource, type WatchRequest } from '../storage/index';
import type { ChangeEvent } from './change-event';

/** A key of an index, and a value. */
export type Term = readonly [key: string, value: string];

/** The key of paths. No field has this name. */
const PATH = '';

/** The terms of one resource. */
export class ExactTerms {
  readonly #isNamespaced: boolean;
  readonly #fields: readonly string[];

  constructor(resource: Pick<KvResource, 'isNamespaced' | 'selectable'>) {
    this.#isNamespaced = resource.isNamespaced;
    this.#fields = resource.selectable.filter(({ isIndexed }) => isIndexed).map(({ name }) => name);
  }

  /** The most selective term of a watch, if it has any. */
  ofWatch({ scope, predicate }: Pick<WatchRequest, 'scope' | 'predicate'>): Term | undefined {
    const name = scope.name ?? predicate.name;
    const path = name === undefined ? undefined : pointPath({ ...scope, name }, this.#isNamespaced);
    if (path !== undefined) return [PATH, path];
    const term = predicate.fields.find(
      ({ field, operator }) => operator === 'equal' && this.#fields.includes(field),
    );
    return term && [term.field, term.value];
  }

  /** The terms of the object's old and new states, each once. */
  ofChange({ path, previous, current }: ChangeEvent): readonly Term[] {
    const terms: Term[] = [[PATH, path]];
    for (const field of this.#fields) {
      const before = previous && (previous.get(field) ?? '');
      const after = current && (current.get(field) ?? '');
      if (before !== undefined) terms.push([field, before]);
      if (after !== undefined && after !== before) terms.push([field, after]);
    }
    return terms;
  }
}
