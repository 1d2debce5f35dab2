/**
 * Measures what `ws` holds for a message that is not complete, by following the heads of frames (RFC 6455, section 5.2).
 * `ws` itself counts only payloads. But a fragment of one byte is a view, and keeps the whole buffer of its read in memory.
 */

/** What a buffer or a view takes beside its bytes. */
const objectBytes = 256

const maskBytes = 4
const [finalBit, controlBit] = [0x80, 0x08]

export class ReadMeter {
  /** It is 0 exactly between two messages. */
  bytes = 0
  private expected: "flags" | "length" | "long length" | "payload" = "flags"
  private flags = 0
  private lengthBytes = 0
  private left = 0
  private isFragmented = false

  add(read: Uint8Array): void {
    this.bytes += read.length + objectBytes
    for (let at = 0; at < read.length;) {
      if (this.expected !== "payload") {
        this.readHead(read[at++]!)
        continue
      }
      const skipped = Math.min(this.left, read.length - at)
      at += skipped
      this.left -= skipped
      if (this.left > 0) return
      this.expected = "flags"
      if ((this.flags & controlBit) === 0) this.isFragmented = (this.flags & finalBit) === 0
      if (this.isFragmented) this.bytes += objectBytes
      else this.bytes = at < read.length ? read.length + objectBytes : 0
    }
  }

  private readHead(byte: number): void {
    if (this.expected === "flags") {
      this.flags = byte
      this.expected = "length"
      return
    }
    if (this.expected === "length") {
      const length = byte & 0x7f
      this.lengthBytes = length === 127 ? 8 : length === 126 ? 2 : 0
      this.left = length < 126 ? length : 0
    } else {
      this.lengthBytes--
      this.left = this.left * 256 + byte
    }
    this.expected = this.lengthBytes > 0 ? "long length" : "payload"
    if (this.lengthBytes === 0) this.left += maskBytes
  }
}
