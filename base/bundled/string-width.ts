/** The columns that a text takes in a terminal. The build replaces this file with a bundle. */
export { default as stringWidth } from 'string-width';
