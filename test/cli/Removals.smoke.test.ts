/** A command leaves out nothing of its input, unless it is asked to. */
import { afterAll, describe, expect, it } from "@effect/vitest"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { call } from "./support.js"

const folder = mkdtempSync(join(tmpdir(), "synod-removals-"))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

const [input, output] = [join(folder, "input"), join(folder, "output")]

/** Returns the output, and the warnings without their prefix. */
const run = async (text: string, args: ReadonlyArray<string>) => {
  writeFileSync(input, text)
  const { status, stderr, stdout } = await call(args)
  expect(status, stderr).toBe(0)
  return { stdout, warnings: stderr.replaceAll(`synod: warning: ${input}: `, "").split("\n").filter(Boolean) }
}

const graph = (text: string, ...args: ReadonlyArray<string>) => run(text, ["graph", ...args, "--edges", input])

type Links = ReadonlyArray<readonly [number, number]>

const ranksOf = (links: Links): ReadonlyArray<number> => {
  let ranks = [0.25, 0.25, 0.25, 0.25]
  const degrees = ranks.map((_, page) => links.filter(([from]) => from === page).length)
  for (let round = 0; round < 10; round++) {
    const next = ranks.map(() => (0.15 + 0.85 * ranks[3]!) / 4) // page 3 has no links
    for (const [from, to] of links) next[to]! += 0.85 * ranks[from]! / degrees[from]!
    ranks = next
  }
  return ranks
}

const expectRanks = (stdout: string, links: Links) =>
  expect(stdout.trim().split("\n").map((line) => Number(line.split(" ")[1])))
    .toEqual(ranksOf(links).map((rank) => expect.closeTo(rank, 9)))

describe("synod graph", () => {
  const simple: Links = [[0, 1], [1, 2], [2, 0], [2, 3]]
  const all: Links = [...simple, [1, 1], [2, 3], [2, 3]]

  it.each(["", "page"])(
    "counts loops and repeated edges unless it has --simple, in vertices like %s1",
    async (name) => {
      const text = all.map(([from, to]) => `${name}${from} ${name}${to}\n`).join("")
      expectRanks((await graph(text, "pagerank", "--nodes", "3")).stdout, all)
      expectRanks((await graph(text, "pagerank", "--simple")).stdout, simple)
      expectRanks((await graph(text, "pagerank", "--simple", "--keep-loops")).stdout, [...simple, [1, 1]])
    }
  )

  it.each(["lcc", "wcc", "bfs", "sssp"])("%s does not depend on loops and repeated edges", async (algorithm) => {
    const text = "0 1 5\n0 1 2\n1 2 1\n2 0 1\n2 2 1\n2 3 4\n2 3 3\n1 0 9\n"
    for (const direction of [[], ["--undirected"]]) {
      const args = [algorithm, "--source", "0", "--nodes", "2", ...direction]
      expect(await graph(text, ...args)).toEqual(await graph(text, ...args, "--simple"))
    }
  })

  it("gives a repeated edge a vote in cdlp each time", async () => {
    expect((await graph("1 3\n2 3\n2 3\n", "cdlp", "--rounds", "1", "--undirected")).stdout).toBe("1 3\n2 3\n3 2\n")
  })

  it.each([["1 2\n2 1\n2 3\n3 2\n3 3\n", 3], ["a b\nb a\n", 1], ["1 2\n2 1\n2 3\n", 3]])(
    "counts an undirected edge once if all are listed in both directions: %j",
    async (text, edges) => {
      const { stdout } = await graph(text, "wcc", "--undirected", "--header", "no", "--json")
      expect(JSON.parse(stdout)).toMatchObject({ edges })
    }
  )
})

describe("synod sort", () => {
  it.each([
    ["3\n\n1\n \n2\n\n", "1\n2\n3\n\n\n\n", ["--type", "int64", "--format", "text"]],
    ["n\n3\n\n1\n\n2\n\n", "n\n1\n2\n3\n\n\n\n", ["--column", "n"]],
    ["\nb,3\n\na,1\n", "\na,1\nb,3\n\n", ["--column", "2", "--header", "no"]]
  ])("keeps the empty lines of %j", async (text, sorted, args) => {
    const { warnings } = await run(text, ["sort", "--input", input, "--output", output, "--network", "memory", ...args])
    expect(warnings).toEqual([])
    expect(readFileSync(output, "utf8")).toBe(sorted)
  })
})
