/** The layout of what an HTTP/2 client sends (RFC 9113 3.4 and 4.1). */

/** The fixed text before the first frame. */
export const PREFACE_BYTES = 24;
/** The length of the payload, the type, the flags and the stream. */
export const FRAME_HEAD_BYTES = 9;
/** The type of the frame that begins a request. */
export const HEADERS_FRAME = 1;
