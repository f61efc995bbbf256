/** The addon's CRC-32 must equal the one with which the data was written. */
import t from 'tap';
import { crc32, pureCrc32 } from '../../../../base/encoding/crc32';
import { shareChecksumAddon } from './checksum';

t.test("the addon's checksums of large inputs match the pure ones", (t) => {
  shareChecksumAddon();
  for (const length of [127, 128, 229, 70_001]) {
    const bytes = Uint8Array.from({ length }, (_, i) => (i * 7) & 0xff);
    t.equal(crc32(bytes), pureCrc32(bytes));
    t.equal(crc32(bytes.subarray(101), crc32(bytes.subarray(0, 101))), pureCrc32(bytes));
    t.equal(crc32(bytes, 0xffff_fff0), pureCrc32(bytes, 0xffff_fff0));
  }
  t.end();
});
