// What the readers of released data share. They run as one bundle in the folder of an application.
// "Crashed" data were copied while their node ran, so they have commands after the last snapshot.
// The LMDB files are those of a 64-bit little-endian machine.
import { BigDecimal, DateTime, Duration, Effect, HashMap, Layer, Option, Redacted, References } from "effect"
import { deepStrictEqual } from "node:assert"
import { execFileSync } from "node:child_process"
import { mkdtempSync, readFileSync } from "node:fs"
import { join, resolve } from "node:path"
import { Network, Storage } from "synod"
import { freePort } from "../../../benchmarks/harness/Ports.js"
import * as Postgres from "../../../benchmarks/suites/commit/postgres.js"
import { unpackData } from "../../../test/released/support.js"

export const range = (count) => Array.from({ length: count }, (_, i) => i)

export const readJson = (file) => JSON.parse(readFileSync(file, "utf8"))

/** Unpacks the data of a version. Returns their paths, and what that version read from each part. */
export const dataOf = (version, archive = "formats.json.br") => {
  const folder = mkdtempSync(resolve(`${version}-`))
  unpackData(version, folder, archive)
  return { path: (name) => join(folder, name), recorded: readJson(join(folder, "expected.json")) }
}

export const within = (layer, effect) =>
  Effect.runPromise(Effect.provideService(Effect.provide(effect, layer), References.MinimumLogLevel, "Error"))

export const small = { node: "a", nodes: ["a"], snapshotEvery: 16, checkpointBytes: 16_384, timeout: 30_000 }

export const onDisk = (layer, consensus, directory, segmentBytes = 32_768) =>
  layer.pipe(
    Layer.provide(consensus),
    Layer.provide([Storage.layerFile({ directory, segmentBytes }), Network.layerMemory()])
  )

/** A value as JSON, without losing what JSON cannot tell apart: -0, NaN, undefined, classes. */
export const plain = (value) => {
  if (typeof value === "number") {
    return Number.isFinite(value) && !Object.is(value, -0)
      ? value
      : { number: Object.is(value, -0) ? "-0" : String(value) }
  }
  if (typeof value === "bigint") return { bigint: String(value) }
  if (value === undefined) return { undefined: true }
  if (typeof value !== "object" || value === null) return value
  if (Array.isArray(value)) return value.map(plain)
  if (value instanceof Date) return { date: value.getTime() }
  if (value instanceof Uint8Array) return { bytes: Buffer.from(value).toString("hex") }
  if (value instanceof Map || value instanceof Set) return { [value.constructor.name]: plain([...value]) }
  if (HashMap.isHashMap(value)) return { HashMap: plain(Object.fromEntries(value)) }
  if (Option.isOption(value)) return { Option: plain(Option.toArray(value)) }
  // the recorded values have the text that Effect 3 has printed
  if (Duration.isDuration(value)) return { text: `Duration(${Duration.format(value)})` }
  if (DateTime.isDateTime(value) || BigDecimal.isBigDecimal(value)) {
    return { text: String(value) }
  }
  const fields = Object.fromEntries(Object.keys(value).sort().map((key) => [key, plain(value[key])]))
  return value.constructor?.identifier === undefined ? fields : { class: value.constructor.identifier, fields }
}

/** An answer without the JSON fields that later releases have added. */
const releasedPart = (answer, released) => {
  if (typeof answer !== "object" || answer === null || typeof released !== "object" || released === null) return answer
  if (Array.isArray(answer)) return answer.map((item, i) => releasedPart(item, released[i]))
  return Object.fromEntries(Object.keys(released).map((field) => [field, releasedPart(answer[field], released[field])]))
}

/** An object may have more fields than expected. A list must have the same items. */
export const matches = (actual, expected) => deepStrictEqual(releasedPart(actual, expected), expected)

/** Returns a free address on loopback for each name. */
export const peersOf = async (names) => {
  const peers = {}
  for (const name of names) peers[name] = `127.0.0.1:${await freePort()}`
  return peers
}

export const needsPostgres = { skip: !Postgres.requires.installed() && Postgres.requires.hint }

/** Calls `use` with the URL of a new server that has loaded an SQL dump. */
export const withPostgres = async (dump, use) => {
  const { host, port, stop, username } = await Postgres.start()
  try {
    const url = `postgres://${username}@${host}:${port}/postgres`
    execFileSync(join(Postgres.binaries(), "psql"), ["-X", "-q", "-1", "-v", "ON_ERROR_STOP=1", "-f", dump, url])
    await use(Redacted.make(url))
  } finally {
    stop()
  }
}

/** Returns the one value of a query, as JSON. */
export const queryJson = (url, query) =>
  JSON.parse(execFileSync(join(Postgres.binaries(), "psql"), ["-XAtc", query, Redacted.value(url)]))
