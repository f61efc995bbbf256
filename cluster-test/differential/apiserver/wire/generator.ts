/**
 * Draws requests that differ in their form, where a sweep varies bodies. Every write is a dry run,
 * so the cases of a suite are independent, and `--grep` repeats one alone.
 */
import { textAt } from '../../../../apiserver/machinery/fields';
import { SeededRandom, type Random } from '../../../../base/ports/random';
import type { Case, Suite } from '../cases/case';
import { OWN, TARGETS, type Draft, type Target } from './targets';
import { VARIATIONS } from './variations';

/** `count` distinct cases, each a valid request with one to three variations. */
export function generateRequests(seed: string, count: number): readonly Suite[] {
  const random = new SeededRandom(`requests ${seed}`);
  const valid = TARGETS.flatMap((target) => target.drafts.map((draft) => ({ target, draft })));
  const drawn = new Map<string, Case & { readonly target: Target }>();
  while (drawn.size < count) {
    const { target, draft } = random.pick(valid);
    const one = caseOf(target, varied(draft, random));
    drawn.set(one.name, { ...one, target });
  }
  return TARGETS.map((target) => ({
    name: `wire ${target.name}`,
    setup: target.setup,
    cases: [...drawn.values()].filter((each) => each.target === target),
    comparesEncoding: true,
  }));
}

function varied(valid: Draft, random: Random): Draft {
  let draft = valid;
  for (let left = random.pick([1, 1, 2, 2, 3]); left > 0; left--) {
    draft = { ...draft, ...random.pick(VARIATIONS)(draft, random) };
  }
  // The body of a DELETE replaces its query, so any other would end the dry run.
  const isUnsafe = draft.method === 'DELETE' && valid.method !== 'DELETE';
  return isUnsafe ? { ...draft, body: '' } : draft;
}

function caseOf(target: Target, { root, scope, rest, query, ...step }: Draft): Case {
  const { method, headers, body = '', encoding = 'json' } = step;
  const url = `${root}${scope}${rest}?${query.join('&')}`;
  const mayWatch = url.includes('watch');
  const guards = [
    ...(method === 'GET' ? [] : ['dryRun=All']),
    ...(mayWatch ? ['timeoutSeconds=2'] : []),
    // The servers have different objects of their own.
    ...(scope === OWN ? [] : ['labelSelector=suite%3D$NS']),
  ];
  const name = [
    `wire-${target.name}: ${method} ${url.replace(/\?$/, '')}`,
    ...Object.entries(headers).map(([header, value]) => `[${header}: ${value}]`),
    ...(body === '' ? [] : [`${textAt(body, 'kind') || 'patch'} in ${encoding}`]),
  ].join(' ');
  return { name, steps: [{ ...step, path: [url, ...guards].join('&') }], overlaps: mayWatch };
}
