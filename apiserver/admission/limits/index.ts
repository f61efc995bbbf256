/** LimitRange checks and quota usage, as pure functions. */
export { claimFaults, podFaults, withDefaults } from './limit-range';
export { isInScope, unsaidAmounts, usageOf, usersOf } from './usage';
