/** Tells from the first bytes of a file whether it is a backup, and what has been done to it. */
import { Buffer } from "node:buffer"
import type { Duplex } from "node:stream"
import * as zlib from "node:zlib"
import { magic } from "./format.js"

/** The archive of an application, or the lines of JSON that the key-value server writes. */
export type Kind = "application" | "server"

/** `bytesWritten` counts the input that it has used. */
type Unpacker = Duplex & { readonly bytesWritten: number }

export type Content =
  | { readonly _tag: "Backup"; readonly kind: Kind }
  | { readonly _tag: "Compressed"; readonly name: string; readonly tool: string; readonly unpack: () => Unpacker }
  /** `tool` writes the backup to its standard output, if it is given the file. */
  | { readonly _tag: "Wrapped"; readonly what: string; readonly tool: string }
  | { readonly _tag: "Unusable"; readonly reason: string }
  | { readonly _tag: "Unknown" }

/** The number of bytes that identify each content. The mark of tar comes last. */
export const headBytes = 512

/** Node.js has it from version 22.15 on. */
const { createZstdDecompress } = zlib as { readonly createZstdDecompress?: () => Unpacker }

/** The patterns match the hexadecimal digits of the first bytes. */
const binaryMarks: ReadonlyArray<readonly [mark: RegExp, what: string, tool: string]> = [
  [/^28b52ffd/, "compressed by zstd, which this version of Node.js cannot read", "zstd -dc"],
  [/^5.2a4d18/, "compressed by pzstd", "zstd -dc"],
  [/^fd377a585a00/, "compressed by xz", "xz -dc"],
  [/^425a683[1-9]/, "compressed by bzip2", "bzip2 -dc"],
  [/^04224d18/, "compressed by lz4", "lz4 -dc"],
  [/^504b0304/, "a ZIP archive", "unzip -p"],
  [/^377abcaf271c/, "a 7-Zip archive", "7z e -so"],
  [/^.{514}7573746172/, "a tar archive", "tar -xOf"],
  // the packet of a session key, for a public key or a passphrase, in the old or the new format
  [/^(84..03|85....03|8c..04|c1(..){1,2}0[36]|c3..0[456])/, "encrypted by gpg", "gpg --decrypt"]
]

const textMarks: ReadonlyArray<readonly [mark: RegExp, what: string, tool: string]> = [
  [/^(age-encryption\.org\/|-----BEGIN AGE ENCRYPTED)/, "encrypted by age", "age --decrypt -i KEY"],
  [/^-----BEGIN PGP MESSAGE/, "encrypted by gpg", "gpg --decrypt"],
  [/^Salted__/, "encrypted by openssl", "openssl enc -d OPTIONS -in"],
  [/^(c3lub2QgYWN0b3Jz|eyJzeW5vZCI6|H4sI)/, "encoded in Base64", "base64 -d <"]
]

export const foreign = "is not a backup of a Synod store"

const takeAgain = "Take the backup again with `synod admin backup FILE`"

export const contentOf = (head: Buffer): Content => {
  if (magic.equals(head.subarray(0, magic.length))) return { _tag: "Backup", kind: "application" }
  const { encoding, text } = textOf(head)
  if (/^\{\s*"synod"\s*:\s*"backup\//.test(text)) return { _tag: "Backup", kind: "server" }

  const hex = head.toString("hex", 0, headBytes)
  if (hex.startsWith("1f8b")) return { _tag: "Compressed", name: "gzip", tool: "gzip -dc", unpack: zlib.createGunzip }
  if (hex.startsWith("28b52ffd") && createZstdDecompress !== undefined) {
    return { _tag: "Compressed", name: "zstd", tool: "zstd -dc", unpack: createZstdDecompress }
  }
  if (/^78(01|9c|da)/.test(hex)) {
    return { _tag: "Compressed", name: "zlib", tool: "pigz -dc", unpack: zlib.createInflate }
  }

  const wrapping = binaryMarks.find(([mark]) => mark.test(hex)) ?? textMarks.find(([mark]) => mark.test(text))
  if (wrapping !== undefined) return { _tag: "Wrapped", what: wrapping[1], tool: wrapping[2] }
  const reason = reasonAgainst(text, encoding)
  return reason === undefined ? { _tag: "Unknown" } : { _tag: "Unusable", reason }
}

const textOf = (head: Buffer) => {
  const mark = head.toString("hex", 0, 2)
  const encoding = mark === "fffe" || head[1] === 0
    ? "utf-16le"
    : mark === "feff" || head[0] === 0
    ? "utf-16be"
    : "utf-8"
  return { encoding, text: new TextDecoder(encoding).decode(head.subarray(0, headBytes)).trimStart() }
}

const reasonAgainst = (text: string, encoding: string): string | undefined => {
  if (/^synod actors[\r\n]/.test(text)) {
    const cause = encoding === "utf-8"
      ? "was converted as text, as by an editor, Git or FTP"
      : "was converted to UTF-16, as by `>` in Windows PowerShell"
    return `${cause}, which has changed bytes of the backup. ${takeAgain}, and copy it as a binary file`
  }
  if (/^<(!doctype|html|head|body|\?xml)/i.test(text)) {
    return `${foreign}, but a page of HTML or XML, probably the error of a failed download. ${takeAgain}`
  }
  if (/^\{.*"(_tag|error|message)"\s*:/s.test(text)) {
    const shown = text.trim().slice(0, 200).replace(/[^ -~]+/g, " ")
    return `${foreign}, but an error in JSON that a failed download has saved: ${shown}. ${takeAgain}`
  }
  return /^(PGDMP|--\s+-- PostgreSQL database)/.test(text)
    ? `${foreign}, but a dump of PostgreSQL. Restore it with pg_restore or psql, and then run \`synod actors recover\``
    : undefined
}
