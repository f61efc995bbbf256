/**
 * Limits how fast Events are written (K74). Each API server counts for itself. The configuration:
 *
 *   apiVersion: eventratelimit.admission.k8s.io/v1alpha1
 *   kind: Configuration
 *   limits:
 *     - { type: Namespace, qps: 50, burst: 100, cacheSize: 2000 }
 */
import { TokenBucket, type Rate } from '../../../base/async/token-bucket';
import { LRUCache } from '../../../base/bundled/lru-cache';
import type { Clock } from '../../../base/ports/clock';
import { typedFields, type ConfigField } from '../../machinery/config-field';
import { invalidField, requiredField } from '../../machinery/field-error';
import { objectAt, textAt } from '../../machinery/fields';
import { ApiError } from '../../machinery/status';
import type { AdmissionAttributes, AdmissionPlugin } from '../plugin';
import { reasonsAsOne } from './refusal';

/** By a limit's type, the name of the bucket that an Event is counted in. */
const KEYS = {
  Server: () => '',
  Namespace: ({ namespace }) => namespace,
  User: ({ user }) => user.name,
  SourceAndObject: ({ object }) => {
    const involved = objectAt(object, 'involvedObject');
    const names = ['kind', 'namespace', 'name', 'uid', 'apiVersion'] as const;
    const source = textAt(object, 'source', 'component') + textAt(object, 'source', 'host');
    return source + names.map((name) => textAt(involved, name)).join('');
  },
} satisfies Record<string, (attributes: AdmissionAttributes) => string>;

type LimitType = keyof typeof KEYS;

/** One entry of `limits`. */
export interface EventLimit extends Rate {
  readonly type: LimitType;
  /** The number of buckets that are remembered. A forgotten one starts full. */
  readonly cacheSize: number;
}

const TYPE = { apiVersion: 'eventratelimit.admission.k8s.io/v1alpha1', kind: 'Configuration' };
const DEFAULT_CACHE_SIZE = 4096;

/** Throws a `ConfigError`. */
export function eventLimitsOf(document: ConfigField): readonly EventLimit[] {
  const { limits } = typedFields(document, [TYPE], 'limits');
  if (limits.items().length === 0) limits.refuse(requiredField(limits.path, 'must not be empty'));
  return limits.items().map((limit) => {
    const fields = limit.fields('type', 'qps', 'burst', 'cacheSize');
    const type = fields.type.choice(Object.keys(KEYS) as LimitType[]);
    return {
      type,
      perSecond: countOf(fields.qps, 1),
      burst: countOf(fields.burst, 1),
      cacheSize: type === 'Server' ? 1 : countOf(fields.cacheSize, 0) || DEFAULT_CACHE_SIZE,
    };
  });
}

function countOf(field: ConfigField, min: number): number {
  const { path, value = 0 } = field;
  const max = 2 ** 31 - 1;
  if (typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max)
    return value;
  return field.refuse(invalidField(path, value, `must be an integer from ${min} to ${max}`));
}

/** The EventRateLimit plugin. */
export function eventRateLimit(clock: Clock, limits: readonly EventLimit[] = []): AdmissionPlugin {
  const counters = limits.map((limit) => ({
    limit,
    // `max` would allocate the whole size at once.
    buckets: new LRUCache<string, TokenBucket>({
      maxSize: limit.cacheSize,
      sizeCalculation: () => 1,
      memoMethod: () => new TokenBucket(clock, limit),
    }),
  }));
  return {
    name: 'EventRateLimit',
    // As in Kubernetes, the Events of events.k8s.io are not limited.
    resources: ['events'],
    validate(attributes) {
      if (attributes.object === undefined || attributes.isDryRun) return Promise.resolve();
      // Each limit counts the Event, even if another one rejects it.
      const reasons = counters.flatMap(({ limit: { type }, buckets }) => {
        const key = KEYS[type](attributes);
        return buckets.memo(key).take() ? [] : `limit reached on type ${type} for key ${key}`;
      });
      if (reasons.length === 0) return Promise.resolve();
      // No Retry-After, or client-go would repeat the request.
      const message = `Too many requests: ${reasonsAsOne(reasons)}`;
      return Promise.reject(new ApiError({ code: 429, reason: 'TooManyRequests', message }));
    },
  };
}
