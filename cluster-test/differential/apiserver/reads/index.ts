/** Generated selectors and list and watch options, sent to keelson and to kube-apiserver. */
export { compareReads } from './compare';
export { describeDifferences, describeRead, describeTotals } from './report';
export { isUnexplained } from './run';
