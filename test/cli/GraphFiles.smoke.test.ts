/** Properties files of graphs, in the forms that people write. */
import * as NodeServices from "@effect/platform-node/NodeServices"
import { afterAll, assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { readProperties } from "../../src/cli/internal/graph/properties.js"

const folder = mkdtempSync(join(tmpdir(), "synod-properties-"))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

describe("a .properties file", () => {
  const lines = ["graph.g.directed = false", "graph.g.bfs.source-vertex = 4", "graph.g.vertex-file ="]

  for (
    const [form, text] of [
      ["equals signs between spaces", lines.join("\n")],
      ["colons", lines.join("\r\n").replaceAll(" =", ":")],
      ["spaces alone", lines.join("\n").replaceAll(" =", "")],
      ["a line that continues on the next one", lines.join("\n").replaceAll("= ", "= \\\n  ")],
      ["a repeated key, whose last value counts", ["graph.g.directed = true", ...lines].join("\n")]
    ] as const
  ) {
    it.effect(`with ${form}`, () =>
      Effect.gen(function*() {
        writeFileSync(join(folder, "g.properties"), text)
        const { bfs, isDirected, vertices } = yield* readProperties(join(folder, "g.e"), false)
        assert.deepStrictEqual([isDirected, bfs, vertices], [false, 4n, undefined])
      }).pipe(Effect.provide(NodeServices.layer)))
  }
})
