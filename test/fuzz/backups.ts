/** Backups with random changes, which arrive in pieces of any size. */
import * as Effect from "effect/Effect"
import assert from "node:assert/strict"
import { Reader } from "../../src/cli/internal/admin/backupReader.js"
import { backupOf } from "../../src/server/backupFormat.js"
import type { Judge } from "./inputs.js"
import { bent, oneIn, pick, split } from "./inputs.js"

const leases = [{ lease: 8, ttl: 30 }]
const entries = [
  { key: "colour", value: "blue\n\"😀\"" },
  { key: "worker/1", value: "iVBORw==", createRevision: 9, modRevision: 9, version: 1, lease: 8, encoding: "base64" }
] as const
const snapshot = { revision: 9, begun: 7, count: Effect.succeed(2), leases, entries, close: () => {} }
const whole = Buffer.concat([...backupOf(snapshot, { cluster: "synod", node: "a", keys: 2 })])
const lines = whole.toString().split(/(?<=\n)/)

const deep = "[".repeat(20_000) + "]".repeat(20_000)
const strangers = [
  "",
  "null",
  "[]",
  deep,
  `{"synod":${deep}}`,
  `{"synod":"backup/1","keys":${deep}}`,
  `{"key":${deep}}`
]

/** A backup is refused with a short reason, or it has exactly the content that was written. */
export const backups: Judge = (choice) => {
  const line = oneIn(2, choice) ? pick(choice, lines) : `${pick(choice, strangers)}\n`
  const input = oneIn(3, choice)
    ? Buffer.from(lines.toSpliced(choice.below(lines.length + 1, "at"), choice.below(2, "replaces"), line).join(""))
    : bent(whole, choice)
  const read: Array<unknown> = []
  const reader = new Reader({ begin: () => {}, lease: (lease) => read.push(lease), entry: (entry) => read.push(entry) })
  let problem: string | undefined
  for (const piece of split(input, choice)) problem ??= reader.push(piece)
  problem ??= reader.finish()
  if (problem !== undefined) {
    assert.ok(problem.length < 1_000, problem)
    return "refused"
  }
  assert.deepEqual([reader.head?.revision, read], [9, [...leases, ...entries]])
  return "whole"
}
