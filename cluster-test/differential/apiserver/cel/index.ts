/** Generated CEL expressions, sent to keelson and to kube-apiserver as rules and policies. */
export { compareExpressions, generate, isUnexplained } from './compare';
export { describeDifferences, describeTotals } from './report';
