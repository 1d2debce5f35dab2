import { describe, expect, it } from "@effect/vitest"
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { corpus } from "../corpora.js"
import { buildFirst, call, refusal, synod } from "./support.js"

buildFirst()

const inFolder = async (run: (folder: string) => Promise<void>) => {
  const folder = mkdtempSync(join(tmpdir(), "synod-graph-"))
  try {
    await run(folder)
  } finally {
    rmSync(folder, { recursive: true })
  }
}

const graphalytics = corpus("graphs", "graphalytics")

describe("synod graph", () => {
  it("writes a line for each vertex, and prints a summary", () =>
    inFolder(async (folder) => {
      const [vertices, edges, output] = ["g.v", "g.e", "out"].map((name) => join(folder, name)) as [
        string,
        string,
        string
      ]
      writeFileSync(vertices, "10\n20\n30\n40\n")
      writeFileSync(edges, "10 20 0.5\n20 30 0.25\n")
      const given = ["--vertices", vertices, "--edges", edges, "--source", "10"]
      const ended = await synod([
        "graph",
        "bfs",
        ...given,
        "--nodes",
        "3",
        "--network",
        "tcp",
        "--output",
        output,
        "--json"
      ])
      expect(ended.stderr).toBe("")
      expect(readFileSync(output, "utf8")).toBe("10 0\n20 1\n30 2\n40 9223372036854775807\n")
      const report = JSON.parse(ended.stdout)
      expect(report).toMatchObject({
        algorithm: "bfs",
        vertices: 4,
        edges: 2,
        directed: true,
        nodes: 3,
        rounds: 4,
        output
      })
      expect(report.bytesSent).toBeGreaterThan(0)
      const threads = await synod(["graph", "bfs", ...given, "--nodes", "3", "--network", "workers"])
      expect(threads.stdout).toBe(readFileSync(output, "utf8"))
      const paths = await synod(["graph", "sssp", ...given])
      expect(paths.stdout).toBe("10 0\n20 0.5\n30 0.75\n40 infinity\n")
      expect(readdirSync(folder).toSorted()).toEqual(["g.e", "g.v", "out"])
    }))

  it.skipIf(graphalytics === undefined)(
    "takes direction and parameters from Graphalytics' properties (needs SYNOD_CORPORA)",
    async () => {
      const file = join(graphalytics!, "example-undirected")
      const { stdout } = await call([
        "graph",
        "cdlp",
        "--vertices",
        `${file}.v`,
        "--edges",
        `${file}.e`,
        "--nodes",
        "2"
      ])
      expect(stdout.trim()).toBe(readFileSync(`${file}-CDLP`, "utf8").trim())
    }
  )

  it("uses the vertices of the edges with their ids, or those of the .v file next to an .e file", () =>
    inFolder(async (folder) => {
      const [text, edges] = [join(folder, "friends.csv"), join(folder, "g.e")]
      writeFileSync(text, "Source;Target\r\n9007199254740993;200000000\r\n7;8\r\n", "utf16le")
      const large = await call(["graph", "wcc", "--edges", text, "--nodes", "2"])
      expect(large).toMatchObject({
        status: 0,
        stdout: "7 7\n8 7\n200000000 200000000\n9007199254740993 200000000\n"
      })
      const search = await call(["graph", "bfs", "--edges", text, "--source", "9007199254740993"])
      expect(search.stdout).toMatch(/^200000000 1\n9007199254740993 0$/m)

      writeFileSync(edges, "1 2 -4\n")
      writeFileSync(join(folder, "g.v"), "1\n2\n5\n")
      expect((await call(["graph", "wcc", "--edges", edges])).stdout).toBe("1 1\n2 1\n5 5\n")
      writeFileSync(join(folder, "g.properties"), "graph.g.vertex-file = other.v\ngraph.g.directed = false\n")
      expect(refusal(await call(["graph", "wcc", "--edges", edges]))).toMatch(
        /g\.properties: vertex-file: other\.v does not exist/
      )
      const listed = await call(["graph", "wcc", "--edges", edges, "--vertices", join(folder, "g.v")])
      expect(listed.stdout).toBe("1 1\n2 1\n5 5\n")
      writeFileSync(join(folder, "other.v"), "1\n2\n")
      expect((await call(["graph", "bfs", "--edges", edges, "--source", "2"])).stdout).toBe("1 1\n2 0\n")
      expect(refusal(await call(["graph", "sssp", "--edges", edges, "--source", "2"]))).toBe(
        `synod: ${edges}: line 1: expected a weight that is not negative, found "1 2 -4"`
      )
    }))

  it("refuses invalid input in one line, and writes no output", () =>
    inFolder(async (folder) => {
      const edges = join(folder, "g.e")
      const output = join(folder, "out")
      const refused = async (...args: ReadonlyArray<string>) =>
        refusal(await call(["graph", ...args, "--output", output, "--json"]))
      writeFileSync(edges, "0 1\n1 2\n1 two\n")
      expect(await refused("bfs", "--edges", edges)).toBe(
        `synod: ${edges}: line 3: expected vertices that are integers from 0 to 2^64 - 1, found "1 two"; if the vertices have names, add --names`
      )
      writeFileSync(edges, "0 1\n1 2\n")
      expect(await refused("bfs", "--edges", edges)).toBe(
        "synod: --source is missing: the id of the vertex at which bfs starts"
      )
      expect(await refused("bfs", "--edges", edges, "--source", "9")).toBe("synod: --source: the graph has no vertex 9")
      expect(await refused("dfs", "--edges", edges)).toMatch(/^synod: ALGORITHM is one of bfs, sssp, /)
      expect(await refused("wcc", "--edges", `${edges}.gone`)).toBe(`synod: ${edges}.gone: no such file or directory`)
      expect(await refused("wcc", "--edges", edges, "--nodes", "0")).toMatch(/^synod: --nodes must be /)
      expect(refusal(await call(["graph", "wcc", "--edges", edges, "--output", "/dev/full/none", "--json"]))).toMatch(
        /^synod: --output: \/dev\/full\/none: /
      )
      expect(readdirSync(folder)).toEqual(["g.e"])
    }))
})
