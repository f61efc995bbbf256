/** The mistakes of the store's clients. Only a store with faults loads this. */
export { StoreFindings } from './store-findings';
