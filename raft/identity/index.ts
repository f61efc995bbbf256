/** What a member stores about itself, and how it decides whether it may serve. Not public. */
export * from './claims';
export { decide } from './decide';
export { cannotHeal } from './empty-member';
export { LastingFacts } from './lasting-facts';
export { mayBeNamed, whyForeign } from './own-cluster';
