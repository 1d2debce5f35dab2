/**
 * Values that are bytes with a content type. The store holds text: bytes that are not UTF-8 are stored in base 64.
 *
 * @internal
 */
import { Buffer, isUtf8 } from "node:buffer"
import type { Entry } from "../../../protocols/key-value/Entries.js"
import type { Operation } from "../../../protocols/key-value/Transaction.js"

/** A value as bytes. */
export interface Content {
  readonly bytes: Uint8Array
  readonly contentType?: string | undefined
  /** The lease with which the key ends. */
  readonly lease?: number | undefined
}

export const operationOf = (key: string, { bytes, contentType, lease }: Content): Operation => {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const about = {
    _tag: "Put",
    key,
    ...lease !== undefined && { lease },
    ...contentType !== undefined && { contentType }
  } as const
  return isUtf8(buffer)
    ? { ...about, value: buffer.toString("utf8") }
    : { ...about, value: buffer.toString("base64"), encoding: "base64" }
}

export const contentOf = ({ contentType, encoding, lease, value }: Entry): Content => ({
  bytes: Buffer.from(value, encoding ?? "utf8"),
  contentType,
  lease
})
