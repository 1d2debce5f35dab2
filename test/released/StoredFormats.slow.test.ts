/**
 * Both editions store what Effect 3 has stored. `formats/recorded.json` has its descriptions and bytes. To add a case,
 * run this file on Effect 3 with `SYNOD_RECORD=1`. An existing case must never change.
 */
import { describe, expect, it } from "@effect/vitest"
import { createHash } from "node:crypto"
import { readFileSync, writeFileSync } from "node:fs"
import process from "node:process"
import { sized } from "../scale.js"
import { brandedLeaf, leafNames, storedLeaf, storedSample, storedSet } from "./formats/samples.js"

const file = new URL("formats/recorded.json", import.meta.url)

const seeds = Array.from({ length: 200 }, (_, i) => 200 + i)

const digestOf = (value: unknown): string =>
  createHash("sha256").update(JSON.stringify(value)).digest("hex").slice(0, 10)

if (process.env["SYNOD_RECORD"] === "1") {
  const entries = [
    ...leafNames.map((name) => [name, storedLeaf(name)]),
    ["branded", Object.fromEntries(leafNames.map((name) => [name, digestOf(brandedLeaf(name))]))],
    ["large set", digestOf(storedSet())],
    ["seeds", seeds.map((seed) => digestOf(storedSample(seed)))],
    // Effect 4 cannot make such collections
    ["equal keys", JSON.parse(readFileSync(file, "utf8"))["equal keys"]]
  ]
  writeFileSync(
    file,
    `{\n${entries.map((entry) => entry.map((part) => JSON.stringify(part)).join(": ")).join(",\n")}\n}\n`
  )
}

const recorded = JSON.parse(readFileSync(file, "utf8"))

describe("equivalent Schemas", () => {
  it.each(leafNames)("have the recorded description and bytes: %s", (name) => {
    expect(storedLeaf(name)).toEqual(recorded[name])
  })

  it.each(leafNames)("have the recorded description with a brand: %s", (name) => {
    const description = brandedLeaf(name)
    expect(digestOf(description), JSON.stringify(description)).toBe(recorded.branded[name])
  })

  it("write the elements of a large HashSet in the recorded order", () => {
    expect(digestOf(storedSet())).toBe(recorded["large set"])
  })

  it("have the recorded descriptions, bytes and verdicts when they are generated and edited", () => {
    const samples = seeds.slice(0, sized(80, seeds.length)).map(storedSample)
    for (const [i, sample] of samples.entries()) {
      expect(digestOf(sample), `seed ${seeds[i]}: ${JSON.stringify(sample)}`).toBe(recorded.seeds[i])
    }
    const filled = samples.filter(({ verdict }) => verdict._tag === "Safe" && verdict.filled.length > 0)
    expect(filled.length).toBeGreaterThan(10)
    expect(samples.filter(({ verdict }) => verdict._tag === "Unsafe").length).toBeGreaterThan(10)
    expect(samples.flatMap(({ bytes }) => bytes).filter((bytes) => !/^[0-9a-f]*$/.test(bytes))).toEqual([])
  })
})
