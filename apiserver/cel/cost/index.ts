/** Static estimation of the maximum cost of expressions. */
export { estimateCost } from './estimate';
