import { Effect } from "effect"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { readGraph } from "synod/cli/internal/graph/files"
import { open } from "synod/cli/internal/sort/formats"
import { checkFile } from "synod/lab/consistency/CheckFile"
import { afterAll, describe, expect, it } from "vitest"

const folder = mkdtempSync(join(tmpdir(), "synod-guesses-"))
afterAll(() => rmSync(folder, { recursive: true }))

const fileOf = (text: string, name = "table") => {
  writeFileSync(join(folder, name), text, "latin1")
  return join(folder, name)
}

describe("a graph", () => {
  const read = async (text: string, more = {}, name = undefined) => {
    const warnings = []
    const asked = { format: "auto", isDirected: true, isWeighted: true, properties: {}, ...more }
    const { graph } = await Effect.runPromise(
      readGraph({ ...asked, edges: fileOf(text, name), warn: (warning) => warnings.push(warning) })
    )
    return { vertices: graph.vertices, weights: [...graph.leaving.weights ?? []], warning: warnings.join() }
  }

  it("has no weight with a point that may separate thousands", async () => {
    for (const text of ["from;to;weight\na;b;1.200\na;c;950\n", "1;3;950\n1;2;1.200\n", ";a;b\na;0;1.200\nb;5;0\n"]) {
      await expect(read(text)).rejects.toThrow(/line 2.*separator of thousands/)
    }
    expect((await read("1;2;1.200\n2;3;0.500\n")).weights).toEqual([1.2, 0.5])
  })

  it("names a missing value, and a first line that may be no edge", async () => {
    expect((await read("from,to\ncy,NA\ndan,NA\n")).warning).toMatch(/"NA" is read as a vertex/)
    for (const text of ["0,1\n10,20\n20,30\n", "40 2\n10 20\n20 30\n"]) {
      expect(await read(text)).toMatchObject({ vertices: 5, warning: expect.stringMatching(/--header yes/) })
      expect(await read(text, { hasHeader: true })).toMatchObject({ vertices: 3, warning: "" })
    }
    expect((await read("0,1\n1,2\n")).warning).toBe("")
  })

  it("names the guess of METIS, and a header that counts each edge twice", async () => {
    await expect(read("1 2\n2 3\n3 1\n", {}, "a.graph")).rejects.toThrow(/METIS.*--format edges/)
    expect((await read("4 4\n2\n1 3\n2\n\n", {}, "a.graph")).warning).toMatch(/declares 4 edges.*has 2/)
    for (const text of ["3 2\n2\n1 3\n2\n", "3 3\n2\n3\n1\n"]) {
      expect((await read(text, {}, "a.graph")).warning).toBe("")
    }
  })

  it("is read from Matrix Market with one percent sign", async () => {
    for (const name of ["a.mtx", "a.txt"]) {
      expect(await read("%MatrixMarket matrix coordinate integer symmetric\n4 4 1\n2 1 7\n", {}, name))
        .toEqual({ vertices: 4, weights: [7, 7], warning: "" })
    }
  })

  it("is not read from the Trivial Graph Format", async () => {
    await expect(read("1 a\n2 b\n#\n1 2\n")).rejects.toThrow(/Trivial Graph Format/)
  })

  it("does not take the kind of an edge for its target", async () => {
    const plain = { isWeighted: false }
    for (const text of ["a -- b\nb -- c\n", "1 <-> 2\n2 - 3\n", "a <- b\n", "a => b\n"]) {
      await expect(read(text, plain)).rejects.toThrow(/column 2.*kind of each edge/)
    }
    await expect(read("a pp b\nb pp c\n", plain, "a.sif")).rejects.toThrow(/column 2.*kind of each edge/)
    expect((await read("source kind target\na -- b\nc -- d\n", plain, "a.sif")).vertices).toBe(4)
    expect((await read("a -- b\nc -- d\n", { ...plain, format: "edges" })).vertices).toBe(3)
  })

  it("has the weights that GraphML writes as XML attributes", async () => {
    const text = (more: string) =>
      `<graphml><graph><node id="a"/><node id="b"/><edge id="e" source="a" target="b" ${more}/></graph></graphml>`
    expect(await read(text(`weight="5"`))).toMatchObject({ weights: [5], warning: "" })
    expect((await read(text(`cost="5"`))).warning).toMatch(/one of "cost"$/)
  })

  it("is read as NetworkX and pandas write it", async () => {
    expect((await read("0 1 {'weight': 5}\n1 2 {'weight': 7}\n")).weights).toEqual([5, 7])
    expect((await read(",source,target,weight\n0,1,2,3.0\n1,2,3,4.0\n")).warning).toBe("column 1 is not read")
  })
})

describe("a sort", () => {
  const warningOf = async (text: string, name: string, hasHeader = true, type = undefined) =>
    (await Effect.runPromise(open({ input: fileOf(text), column: { name, hasHeader }, type, format: "auto", folder })))
      .warnings.join()

  it("names each guess that may give a wrong order", async () => {
    const sparse = "n\n100\n-\n-\n20\n-\n"
    expect(await warningOf(sparse, "n")).toMatch(/line 2.*begin like numbers/)
    expect(await warningOf(sparse, "n", true, "text")).toBe("")
    expect(await warningOf("n\n€100\na\nb\n£20\nc\n", "n")).toMatch(/line 2.*begin like numbers/)
    expect(await warningOf("n\nÉ100\na\nb\nÉ20\nc\n", "n")).toBe("")
    expect(await warningOf("9,8\n9,75\n", "1", false)).toMatch(/decimal comma/)
    expect(await warningOf("sep=;\n9,8\n9,75\n", "1", false)).toBe("")
    for (const other of ["T02:30:00+02:00", "T01:00:00.5Z", " 02:00:00Z"]) {
      expect(await warningOf(`t\n2024-03-31T01:00:00Z\n2024-03-31${other}\n`, "t")).toMatch(/line 3.*another zone/)
    }
    expect(await warningOf("t\n2024-03-31T01:00:00Z\n2023-01-01T00:00:00Z\n", "t")).toBe("")
  })

  it("names dates and amounts that begin with a word", async () => {
    for (
      const cells of [
        "Jan 5 2024|Feb 1 2024",
        "March|April",
        "Mon 5 Feb|Tue 6 Feb",
        "Okt-24|Mär-24",
        "Q1 2024|Q4 2023",
        "USD 10|USD 9"
      ]
    ) {
      const text = `d\n${cells.replace("|", "\n")}\n`
      expect(await warningOf(text, "d"), cells).toMatch(/line 2.*sorted as text/)
      expect(await warningOf(text, "d", true, "text")).toBe("")
    }
    expect(await warningOf("name\nMay\nMarta\nJan Novak\nuser 7\n", "name")).toBe("")
  })

  it("finds a column in Latin-1, and does not advise to sort dates as text", async () => {
    expect(await warningOf("a,Größe\nx,1\n", "Größe")).toBe("")
    await expect(warningOf("d\n12/31/2023\n", "d")).rejects.toThrow(/write dates as/)
  })
})

describe("a history", () => {
  it("of Jepsen names the line whose time or index goes back", () => {
    for (const field of ["time", "index"]) {
      const entry = (process, type, at) => `{:process ${process} :type :${type} :f :read :value nil :${field} ${at}}\n`
      const text = entry(0, "invoke", 5) + entry(0, "ok", 6) + entry(1, "invoke", 1) + entry(1, "ok", 2)
      expect(checkFile(text, { format: "jepsen-edn", model: "register" }).earlier).toBe(3)
    }
  })

  it("names a field that is not read, and a missing key", () => {
    const text = (fields) => `{"type":"invoke","process":1,${fields}}\n{"type":"ok","process":1,"value":null}\n`
    const check = (fields, model) => checkFile(text(fields), { format: "synod", model })
    expect(check(`"f":"write","k":"a","value":1`, "register").unread).toEqual({ field: "k", line: 1 })
    expect(check(`"f":"write","value":1`, "register").unread).toBeUndefined()
    expect(check(`"f":"increment","by":1`, "counter").message).toMatch(/expected "key"/)
  })
})
