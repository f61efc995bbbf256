/** The rules of one built-in kind as data, and the strategy hooks that follow from them. */
import type { JsonObject, KubernetesObject } from '../../machinery/object';
import { withOwnersOf } from '../object-meta';
import type { Strategy, StrategyContext } from '../strategy';
import { ofObject, type Fill } from './defaults/fill';
import type { ChangeCheck } from './validation/change';
import type { Check } from './validation/check';

/** Everything that is particular to a kind. Checks get the whole object. */
export interface KindRules {
  /** Applied when a request is decoded, so the client's field manager owns the results. */
  readonly defaults?: Fill;
  /** Applied on create and update after admission; `old` is undefined on create. */
  readonly prepare?: (
    object: KubernetesObject,
    old: KubernetesObject | undefined,
    context: StrategyContext,
  ) => JsonObject;
  /** The status of a new object; empty by default. */
  readonly initialStatus?: (object: KubernetesObject, context: StrategyContext) => JsonObject;
  /** On create and update. */
  readonly check?: Check;
  /** On create only. */
  readonly checkNew?: Check;
  /** On update only. */
  readonly change?: ChangeCheck;
  /** On a write through /status. */
  readonly checkStatus?: Check;
  /** A write through /status leaves labels, annotations, finalizers and owners as they are. */
  readonly statusKeepsMetadata?: true;
  readonly warnings?: Strategy['warnings'];
  /** Hooks and flags that replace the derived ones. */
  readonly overrides?: Partial<Strategy>;
}

/**
 * Derives a strategy's hooks. A status can be written only through /status, which writes no spec.
 */
export function hooksOf(rules: KindRules, hasStatus: boolean): Partial<Strategy> {
  const { defaults, prepare, initialStatus, check, checkNew, change, checkStatus } = rules;
  const prepared = (
    object: KubernetesObject,
    old: KubernetesObject | undefined,
    context: StrategyContext,
  ): KubernetesObject =>
    prepare ? { ...prepare(object, old, context), metadata: object.metadata } : object;
  return {
    applyDefaults: defaults ? ofObject(defaults) : (object) => object,
    prepareForCreate(object, context) {
      const status = initialStatus?.(object, context) ?? {};
      return prepared(hasStatus ? { ...object, status } : object, undefined, context);
    },
    prepareForUpdate: (object, old, context) =>
      prepared(hasStatus ? { ...object, status: old['status'] } : object, old, context),
    prepareForStatusUpdate: (object, old) => ({
      ...old,
      metadata: (rules.statusKeepsMetadata ? withOwnersOf(old, object) : object).metadata,
      status: object['status'],
    }),
    validate: (object, old) => [
      ...(check?.(object, '') ?? []),
      ...(old === undefined ? (checkNew?.(object, '') ?? []) : []),
    ],
    validateUpdate: (object, old) => change?.(object, old) ?? [],
    validateStatusUpdate: (object) => checkStatus?.(object, '') ?? [],
    warnings: rules.warnings ?? (() => []),
    ...(rules.statusKeepsMetadata && { unownedFields: { status: ['metadata'] } }),
    ...rules.overrides,
  };
}
