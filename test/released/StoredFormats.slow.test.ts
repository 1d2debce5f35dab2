/**
 * Synod stores what it has stored on Effect 3. `formats/recorded.json` has those descriptions and bytes. Only Effect 3 could
 * record them, so that file must never change.
 */
import { describe, expect, it } from "@effect/vitest"
import { createHash } from "node:crypto"
import { readFileSync } from "node:fs"
import { sized } from "../scale.js"
import { brandedLeaf, leafNames, storedLeaf, storedSample, storedSet } from "./formats/samples.js"

const file = new URL("formats/recorded.json", import.meta.url)

const seeds = Array.from({ length: 200 }, (_, i) => 200 + i)

const digestOf = (value: unknown): string =>
  createHash("sha256").update(JSON.stringify(value)).digest("hex").slice(0, 10)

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
