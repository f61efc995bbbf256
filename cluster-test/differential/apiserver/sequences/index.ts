/** Generated sequences of writes, sent to keelson and to kube-apiserver. */
export { describeDifferences, describeTotals } from './report';
export { compareSequences, type SequenceOptions } from './run';
