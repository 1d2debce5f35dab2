/** A command says what it leaves out of its input. */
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

describe.sequential("synod graph", () => {
  const simple: Links = [[0, 1], [1, 2], [2, 0], [2, 3]]
  const all: Links = [...simple, [1, 1], [2, 3], [2, 3]]
  const repeated = "left out 2 repeated edges; each edge counts once"

  it.each(["", "page"])(
    "counts loops and repeated edges, and can keep the loops, in vertices like %s1",
    async (name) => {
      const text = all.map(([from, to]) => `${name}${from} ${name}${to}\n`).join("")
      const plain = await graph(text, "pagerank")
      expect(plain.warnings).toEqual([
        "left out 1 edge from a vertex to itself; --keep-loops keeps such edges",
        repeated
      ])
      expectRanks(plain.stdout, simple)

      const kept = await graph(text, "pagerank", "--keep-loops", "--nodes", "3")
      expect(kept.warnings).toEqual([repeated])
      expectRanks(kept.stdout, [...simple, [1, 1]])
    }
  )

  it("says which of the repeated edges counts, and leaves the JSON as it was", async () => {
    const { stdout, warnings } = await graph("1 2 5\n1 2 3\n", "sssp", "--source", "1", "--json")
    expect(warnings).toEqual(["left out 1 repeated edge; only the lightest one counts"])
    expect(JSON.parse(stdout)).not.toHaveProperty("warnings")
  })

  it("does not warn if each undirected edge is listed in both directions", async () => {
    expect((await graph("1 2\n2 1\n2 3\n3 2\n", "wcc", "--undirected")).warnings).toEqual([])
    expect((await graph("1 2\n2 1\n2 3\n", "wcc", "--undirected")).warnings).toHaveLength(1)
  })
})

describe.sequential("synod sort", () => {
  it.each([
    ["3\n\n1\n \n2\n\n", "1\n2\n3\n", ["--type", "int64", "--format", "text"]],
    ["n\n3\n\n1\n\n2\n\n", "n\n1\n2\n3\n", ["--column", "n"]]
  ])("counts the empty lines between the values of %j", async (text, sorted, args) => {
    const { warnings } = await run(text, ["sort", "--input", input, "--output", output, "--network", "memory", ...args])
    expect(warnings).toEqual(["left out 2 empty lines"])
    expect(readFileSync(output, "utf8")).toBe(sorted)
  })
})
