/** `synod sort` reads a large table in pieces, parses it once, and copies its rows in batches. */
import { afterAll, afterEach, describe, expect, it, vi } from "@effect/vitest"
import { Parser } from "csv-parse"
import fs from "node:fs"
import { syncBuiltinESMExports } from "node:module"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { call, refusal } from "./support.js"

const folder = fs.mkdtempSync(join(tmpdir(), "synod-rows-"))
afterAll(() => fs.rmSync(folder, { recursive: true, force: true }))
afterEach(() => {
  vi.restoreAllMocks()
  syncBuiltinESMExports()
})

const file = join(folder, "data.csv")
const sort = (content: string) => {
  fs.writeFileSync(file, content)
  return call(["sort", "--input", file, "--output", file, "--network", "memory", "--column", "price"])
}

const head = "Prices\r\n\r\nname,price\r\n"
const rows = Array.from({ length: 20_000 }, (_, at) => {
  const price = at * 7_919 % 1_000
  const name = at === 5_000 ? "x".repeat(200_000) : at % 100 === 0 ? "\"two\r\nlines\"" : `the item with number ${at}`
  return { price, text: `${name},${price}` }
})
const textOf = (some: typeof rows): string => head + some.map(({ text }) => text).join("\r\n")

describe("synod sort of a large table", () => {
  it("parses it once, and reads many rows with each system call", async () => {
    const parsed = vi.spyOn(Parser.prototype, "_transform")
    const reads = vi.spyOn(fs, "readSync")
    syncBuiltinESMExports()
    await sort(textOf(rows))

    expect(fs.readFileSync(file, "utf8")).toBe(`${textOf(rows.toSorted((a, b) => a.price - b.price))}\r\n`)
    const parsedBytes = parsed.mock.calls.reduce((sum, [piece]) => sum + piece.length, 0)
    expect.soft(Math.round(parsedBytes / textOf(rows).length)).toBe(1)
    expect.soft(reads.mock.calls.length).toBeLessThan(rows.length / 10)
  })

  it("names the line of a bad cell after titles and cells with several lines", async () => {
    expect(refusal(await sort(`${textOf(rows)}\r\nlast,some`))).toContain("line 20203: \"some\" is not a number")
  })
})
