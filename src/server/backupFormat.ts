/**
 * The format of a backup: lines of JSON, so that people and their tools can read it.
 *
 * ```
 * {"synod":"backup/1","cluster":"synod","node":"a","revision":9,"keys":2,"begun":7}
 * {"lease":8,"ttl":30,"owner":"shop"}
 * {"key":"colour","value":"blue",...}
 * {"key":"worker/1","value":"10.0.0.7:9000","lease":8,...}
 * {"sha256":"...","keys":2}
 * ```
 * The last line has the hash of all lines before it. Readers ignore fields that they do not know.
 */
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { createHash } from "node:crypto"
import type { Entry } from "../protocols/key-value/Entries.js"
import type { KeySnapshot, LeaseEntry } from "../services/key-value/internal/snapshot.js"

/** The first line. */
export const Head = Schema.Struct({
  synod: Schema.Literal("backup/1"),
  cluster: Schema.String,
  node: Schema.String,
  revision: Schema.Number,
  keys: Schema.Number,
  /** The revision with which the store began to keep revisions of single keys, if it does. */
  begun: Schema.optional(Schema.Number),
  /** Of a stale backup: the last entry of the member's log, and the number of commands whose commit it did not know. */
  log: Schema.optional(Schema.Struct({ term: Schema.Number, index: Schema.Number, unconfirmed: Schema.Number }))
})

export interface Head extends Schema.Schema.Type<typeof Head> {}

/** The number of characters that are written at once. */
const pieceCharacters = 65_536

/** Yields a backup in pieces. */
export function* backupOf(
  snapshot: KeySnapshot,
  about: Pick<Head, "cluster" | "keys" | "log" | "node">
): Generator<Uint8Array> {
  const { begun, entries, leases, revision } = snapshot
  const { keys, log, ...source } = about
  const hash = createHash("sha256")
  let text = ""
  const take = (): Uint8Array => {
    const bytes = Buffer.from(text)
    hash.update(bytes)
    text = ""
    return bytes
  }
  text = lineOf({ synod: "backup/1", ...source, revision, keys, begun, log } satisfies Head)
  for (const lease of leases) {
    text += lineOf(lease)
    if (text.length >= pieceCharacters) yield take()
  }
  let written = 0
  for (const entry of entries) {
    written++
    text += lineOf(entry)
    if (text.length >= pieceCharacters) yield take()
  }
  yield take()
  yield Buffer.from(lineOf({ sha256: hash.digest("hex"), keys: written }))
}

const lineOf = (value: object): string => `${JSON.stringify(value)}\n`

/** A line after the first one. */
type Line =
  | { readonly _tag: "Lease"; readonly lease: LeaseEntry }
  | { readonly _tag: "Entry"; readonly entry: Entry }
  | { readonly _tag: "End"; readonly sha256: string; readonly keys: number }

const decodeHead = Schema.decodeUnknownResult(Head)

const hasHead = Schema.is(Schema.Struct({ synod: Schema.String }))

/** Why other files are refused. */
export const foreign = "is not a backup of a Synod store"

/** Reads the first line. Returns why it is not that of a backup. */
export const readHead = (line: string): Result.Result<Head, string> => {
  const json = parse(line)
  const head = decodeHead(json)
  if (Result.isSuccess(head)) return Result.succeed(head.success)
  if (!hasHead(json) || !json.synod.startsWith("backup/")) return Result.fail(foreign)
  return Result.fail(
    json.synod === "backup/1" ? "line 1: is damaged" : `has the format ${json.synod}, and this release reads backup/1`
  )
}

/** Reads a further line. Returns `undefined` for one that no backup has. */
export const readLine = (line: string): Line | undefined => {
  const json = parse(line)
  if (typeof json !== "object" || json === null) return undefined
  // a guard by hand: a Schema would take most of the time of a restore
  if ("key" in json) {
    return typeof json.key === "string" && "value" in json && typeof json.value === "string"
      ? { _tag: "Entry", entry: json as Entry } // the hash covers the other fields
      : undefined
  }
  if ("sha256" in json) {
    return typeof json.sha256 === "string" && "keys" in json && typeof json.keys === "number"
      ? { _tag: "End", sha256: json.sha256, keys: json.keys }
      : undefined
  }
  const owner = "owner" in json && typeof json.owner === "string" && { owner: json.owner }
  return "lease" in json && typeof json.lease === "number" && "ttl" in json && typeof json.ttl === "number"
    ? { _tag: "Lease", lease: { lease: json.lease, ttl: json.ttl, ...owner } }
    : undefined
}

const parse = (line: string): unknown => {
  try {
    return JSON.parse(line)
  } catch {
    return undefined
  }
}
