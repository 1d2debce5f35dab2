/**
 * A growable binary writer and a bounds-checked reader, on which codecs and frames are built. The reader never reads
 * outside its range, never allocates more than the bytes that it was given, and refuses nesting beyond `maxDepth`.
 *
 * Formats: a varint is LEB128, at most 2^53 - 1. A number is one byte for 0..239, 1 to 7 little-endian bytes for other
 * safe integers, or a float64. A string is a varint (byte length * 2 + utf16 flag) and its bytes, in UTF-8, or in
 * UTF-16 for strings with lone surrogates.
 *
 * @since 0.1.0
 */

/** @since 0.1.0 */
export { CodecError, maxDepth, Reader, Writer } from "./codec/bytes.js"
