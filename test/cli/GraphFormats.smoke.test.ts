/** A graph file is read as what it is, or refused with the cause. */
import { afterAll, describe, expect, it } from "@effect/vitest"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { seedsTo } from "../scale.js"
import { call, refusal } from "./support.js"

const folder = mkdtempSync(join(tmpdir(), "synod-formats-"))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

const run = (name: string, text: string, ...args: ReadonlyArray<string>) => {
  writeFileSync(join(folder, name), text)
  return call(["graph", ...args, "--edges", join(folder, name)])
}

describe("synod graph", () => {
  it("gives the same distances for a graph in every format", async () => {
    const names = ["Ada", "Bob Ross", "Cléo", "n10", "n9"]
    for (const seed of seedsTo(1, 4)) {
      let state = seed
      const next = (bound: number) => (state = state * 48_271 % 2_147_483_647) % bound
      const matrix = names.map((_, a) =>
        names.map((_, b) => b === (a + 1) % 5 || (a !== b && next(3) === 0) ? 1 + next(9) : 0)
      )
      const edges = matrix.flatMap((row, a) =>
        row.flatMap((weight, b) => weight === 0 ? [] : [[a, b, weight] as const])
      )
      const distances = names.map((_, at) => at === 0 ? 0 : Infinity)
      for (const _ of names) for (const [a, b, w] of edges) distances[b] = Math.min(distances[b]!, distances[a]! + w)
      const lines = (line: (a: number, b: number, w: number) => string) => edges.map((edge) => line(...edge)).join("\n")
      const files = [
        `From;To;Weight\r\n${lines((a, b, w) => `${names[a]};${names[b]};${w},0`)}`,
        lines((a, b, w) => `"${names[a]}" "${names[b]}" {'weight': ${w}}`),
        `,${names}\n${matrix.map((row, a) => `${names[a]},${row}`).join("\n")}`,
        `*Vertices 5\n${names.map((name, a) => `${a + 1} "${name}"`).join("\n")}\n*Arcs\n${
          lines((a, b, w) => `${a + 1} ${b + 1} ${w}`)
        }`,
        `graph [ directed 1 ${names.map((name, a) => `node [ id ${a} label "${name}" ]`).join("\n")} ${
          lines((a, b, w) => `edge [ source ${a} target ${b} value ${w} ]`)
        } ]`,
        `<graphml><key id="d" for="edge" attr.name="weight"/><graph edgedefault="directed">${
          names.map((name) => `<node id="${name}"/>`).join("")
        }${
          lines((a, b, w) => `<edge source="${names[a]}" target="${names[b]}"><data key="d">${w}</data></edge>`)
        }</graph></graphml>`
      ]
      const stdout = [0, 1, 2, 4, 3].map((at) => `${at === 1 ? `"Bob Ross"` : names[at]} ${distances[at]}\n`).join("")
      for (const text of files) {
        expect(await run("g", text, "sssp", "--source", "Ada"), text).toEqual({ status: 0, stdout, stderr: "" })
      }
    }
  })

  it.each([
    ["out.path", "% sym unweighted\n% 2 3 3\n2 1\n4 3\n", "1 1,2 1,3 3,4 3", ""],
    ["out.pairs", "% bip unweighted\n1 2\n2 1\n", "left:1 left:1,left:2 left:2,right:1 left:2,right:2 left:1", ""],
    ["tree.adjlist", "1 2 3 4\n2 5\n6\n", "1 1,2 1,3 1,4 1,5 1,6 6", ""],
    ["lists", "a: b, c\nd:\n", "a a,b a,c a,d d", ""],
    ["matrix", "0,1,1,0\n1,0,0,0\n1,0,0,0\n0,0,0,0\n", "0 0,1 0,2 0,3 3", "adjacency matrix"],
    ["letters", "c a\na b\n", "a a,b a,c a", ""],
    ["accents", "source,target\n\u00e9,e\u0301\n", "e\u0301 e\u0301,\u00e9 e\u0301", "differ in their Unicode"],
    ["padded", "007 7\n", "007 007,7 007", ""],
    ["three", "1 2 3\n2 1 4\n", "1 1,2 1", "column 3 is not read"],
    ["unclear", "ann,bob\ncy,di\n", "ann ann,bob ann,cy cy,di cy", "--header yes"],
    ["escape", "source,target\n\u001b[2J,\u009bb\n", `"\\u001b[2J" "\\u001b[2J","\\u009bb" "\\u001b[2J"`, ""]
  ])("finds the components of %s", async (name, text, lines, warning) => {
    const { stderr, stdout } = await run(name, text, "wcc")
    expect(stdout.trim().split("\n").join()).toBe(lines)
    expect(stderr).toEqual(warning === "" ? "" : expect.stringContaining(warning))
  })

  it.each(["% sym unweighted\n", "# Undirected graph: path.txt\n"])(
    "follows edges both ways after %j",
    async (head) => {
      expect((await run("path", `${head}2 1\n3 2\n`, "bfs", "--source", "1")).stdout).toBe("1 0\n2 1\n3 2\n")
    }
  )

  it.each([
    ["1 2 3 4\n2 5\n", "--format adjacency-list"],
    ["0 1 5\n1 0 3\n2 1 0\n", "--format adjacency-matrix or --format edges"],
    ["graph [ node [ id 1 ]\nedge [ source 1 target 2 ] ]", "line 2: expected a source and a target"],
    ["graph [ node [ id 1 ]", "may be incomplete"],
    ["<graphml><graph><node id='a'/>", "the XML is damaged"],
    ["*Vertices 2\n*Edges\n1 3\n", "line 3: expected vertices from 1 to 2"],
    ["Roads\n,a,b,c\na,0,n/a,0\nb,0,0,2\nc,1,0,0\n", "line 3: expected a row of 3 numbers"],
    ["digraph { a -> b }", "DOT"]
  ])("refuses %j", async (text, cause) => expect(refusal(await run("bad", text, "wcc"))).toContain(cause))
})
