/**
 * The format of bbolt, the B+tree file in which etcd keeps its state. Numbers are little-endian.
 *
 *   page     u64 id · u16 type · u16 count · u32 further pages · elements · their keys and values
 *   branch   u32 offset · u32 keyLength · u64 child page
 *   leaf     u32 flags · u32 offset · u32 keyLength · u32 valueLength
 *   bucket   u64 root page · u64 sequence · with root 0, its only page
 *   meta     u32 magic · u32 version · u32 pageSize · u32 flags · bucket root · u64 freelist ·
 *            u64 pages · u64 transaction · u64 FNV-1a of these fields
 *
 * Pages 0 and 1 are meta pages. An offset counts from its element. A bucket is a leaf's value.
 */

/** A key of a bucket, and its value. */
export interface BboltEntry {
  readonly key: Buffer;
  readonly value: Buffer;
}

export const HEADER_BYTES = 16;
export const ELEMENT_BYTES = 16;
export const BUCKET_BYTES = 16;
export const META_BYTES = 64;
export const MAGIC = 0xed0cdaed;
export const VERSION = 2;
export const BRANCH = 1;
export const LEAF = 2;
export const META = 4;
export const FREELIST = 16;
export const IS_BUCKET = 1;
