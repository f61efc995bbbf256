/** Validating admission policies, as pure functions. */
export { askPolicy, type Failure, type PolicyScope } from './expressions';
export { isMatched, satisfies, type MatchedWrite } from './matching';
