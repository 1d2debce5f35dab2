/** Tells from the first bytes of a file whether it is a backup, or is compressed. */
import type { Buffer } from "node:buffer"
import type { Duplex } from "node:stream"
import * as zlib from "node:zlib"
import { magic } from "./format.js"

/** The archive of an application, or the lines of JSON that the key-value server writes. */
export type Kind = "application" | "server"

export type Content =
  | { readonly _tag: "Backup"; readonly kind: Kind }
  | { readonly _tag: "Compressed"; readonly name: string; readonly tool: string; readonly unpack: () => Duplex }
  | { readonly _tag: "Unusable"; readonly reason: string }
  | { readonly _tag: "Unknown" }

/** The number of bytes that identify each content. */
export const headBytes = 128

const converted = "was converted as text, as by an editor, Git or `>` in Windows PowerShell, which has changed its " +
  "bytes. Take the backup again with `synod admin backup FILE`, and copy it as a binary file"

export const contentOf = (head: Buffer): Content => {
  if (magic.equals(head.subarray(0, magic.length))) return { _tag: "Backup", kind: "application" }

  const mark = head.toString("hex", 0, 4)
  if (mark.startsWith("1f8b")) return { _tag: "Compressed", name: "gzip", tool: "gzip -dc", unpack: zlib.createGunzip }
  if (mark === "28b52ffd") {
    return { _tag: "Compressed", name: "zstd", tool: "zstd -dc", unpack: zlib.createZstdDecompress }
  }

  // what remains of UTF-16 or of a byte order mark is its ASCII
  const text = head.toString("latin1", 0, headBytes).replace(/[^ -~]/g, "").trimStart()
  if (/^\{\s*"synod"\s*:\s*"backup\//.test(text)) return { _tag: "Backup", kind: "server" }
  return text.startsWith("synod actors") ? { _tag: "Unusable", reason: converted } : { _tag: "Unknown" }
}
