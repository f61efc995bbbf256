/** A priority queue. The build replaces this file with a bundle. */
export { Heap } from 'heap-js';
