/** Clusters of cores in memory, for tests of the core. */
export { elected, ELECTION_TICKS, withLearner } from './clusters';
export { CoreMember, testRandom } from './core-member';
export { CoreNetwork } from './core-network';
export {
  change,
  entriesByTerm,
  entry,
  memberId,
  memberIds,
  memberWithLog,
  ofKind,
} from './scenarios';
export {
  countOf,
  LAGGARD_TIMING,
  marksOf,
  progressOf,
  withLaggard,
  withSnapshotInFlight,
} from './laggard';
