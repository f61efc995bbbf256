/** LimitRange checks and quota usage, as pure functions. */
export { claimFaults, podFaults, withDefaults } from './limit-range';
export { isInScope } from './scopes';
export { unsaidAmounts, usageOf, usersOf } from './usage';
