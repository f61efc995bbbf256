/** A sorted map. The build replaces this file with a bundle. */
export { default as BTree } from 'sorted-btree';
export { default as diffAgainst } from 'sorted-btree/extended/diffAgainst';
