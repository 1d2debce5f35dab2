/** Graph files as people and their programs write them. */
import { describe, expect, it } from "@effect/vitest"
import type { Graph } from "synod/protocols/graph/Graph"
import { idOf, nameOf } from "synod/protocols/graph/Graph"
import { edgesOf } from "synod/protocols/graph/Rows"
import type { ReaderOptions } from "synod/protocols/graph/Text"
import { EdgeReader, formatOf, VertexReader } from "synod/protocols/graph/Text"

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)

const read = (text: string, options: Partial<ReaderOptions> = {}): Graph => {
  const reader = new EdgeReader({ isDirected: true, ...options })
  reader.push(bytes(text))
  return reader.finish()
}

/** The edges under the ids of the file, with their weights. */
const edges = (text: string, options: Partial<ReaderOptions> = {}): string => {
  const graph = read(text, options)
  const { sources, targets, weights } = edgesOf(graph.leaving)
  const id = (place: number) => idOf(graph, graph.names[place]!)
  return Array.from(sources, (from, i) => `${id(from)}-${id(targets[i]!)}${weights ? `:${weights[i]}` : ""}`).join(" ")
}

const ids = (text: string): string => {
  const reader = new VertexReader()
  reader.push(bytes(text))
  return reader.ids().join(" ")
}

describe("vertices", () => {
  it("are those that the edges name, and the memory does not depend on the largest id", () => {
    const graph = read("0 200000000\n9007199254740991 5\n")
    expect([...graph.names]).toEqual([0, 5, 200_000_000, 2 ** 53 - 1])
    expect(graph.leaving.begins.length).toBe(4)
    expect([...read("7 3\n3 7\n").names]).toEqual([3, 7])
  })

  it("keep every digit of their ids beyond 2^53", () => {
    const text = "9223372036854775807 4\n9223372036854775806 9223372036854775807\n"
    const graph = read(text)
    expect(edges(text)).toBe("9223372036854775806-9223372036854775807 9223372036854775807-4")
    expect(nameOf(graph, 9223372036854775806n)).toBe(1)
    expect([nameOf(graph, 9223372036854775805n), nameOf(graph, 5n)]).toEqual([undefined, undefined])
    const list = new VertexReader()
    list.push(bytes("9223372036854775807\n4\n9223372036854775806\n12\n"))
    const names = list.ids()
    expect(edges(text, { names })).toBe(edges(text))
    expect(read(text, { names }).vertices).toBe(4)
  })

  it("are read from a list that a spreadsheet saved", () => {
    for (
      const text of [
        "10\n2\n",
        "\uFEFFid\r\n10\r\n2\r\n",
        "Id,Label\n10,a\n2,\"b, c\"\n",
        "sep=;\nName;Id\nx;10\ny;2\n",
        "\"10\"\n\"2\""
      ]
    ) {
      expect(ids(text)).toBe("2 10")
    }
    for (const delimiter of [",", "\t", ";"]) {
      expect(ids("Id,Name of the city\n1,Frankfurt am Main\n2,Bonn\n".replaceAll(",", delimiter))).toBe(ids("1\n2\n"))
    }
    expect(() => ids("Id,Label\n1,\"Bad\nEms\"\n2,Bonn\n")).toThrow("line 2: expected a quote that ends on its line")
    expect(() => ids("alice\nbob\n")).toThrow("line 1: expected one vertex")
    expect(() => ids("1\nx\n")).toThrow("line 2: expected one vertex")
  })
})

describe("a table of edges", () => {
  const expected = "1-2:0.5 2-30:1.25"

  it.each([
    ["blanks", "1 2 0.5\n2 30 1.25\n"],
    ["tabs under a comment", "# FromNodeId\tToNodeId\n1\t2\t0.5\n2\t30\t1.25"],
    ["commas", "1,2,0.5\n2,30,1.25\n"],
    ["a header", "Source,Target,Weight\r\n1,2,0.5\r\n2,30,1.25\r\n"],
    ["a header with blanks", "source target weight\n1 2 0.5\n2 30 1.25\n"],
    ["semicolons and decimal commas", "source;target;weight\n1;2;0,5\n2;30;1,25\n"],
    ["quotes", "\"source\",\"target\",\"weight\"\n\"1\",\"2\",\"0.5\"\n\"2\",\"30\",\"1.25\"\n"],
    ["other columns, in another order", "label,weight,to,from\n\"a, b\",0.5,2,1\n,1.25,30,2\n"],
    ["a numbered first column", "\"\",\"from\",\"to\",\"weight\"\n\"1\",1,2,0.5\n\"2\",2,30,1.25\n"],
    ["empty rows and a title", "My network,,\n\nSource,Target,Weight\n1,2,0.5\n,,\n2,30,1.25\n"],
    ["a delimiter for Excel", "sep=;\n1;2;0.5\n2;30;1.25\n"],
    ["a byte-order mark", "\uFEFF1 2 0.5\n2 30 1.25\n"],
    ["numbers with fractions", "1.0,2.0,0.5\n2.0,30.0,1.25\n"],
    ["bars, as LDBC writes them", "source|target|weight\n1|2|0.5\n2|30|1.25\n"],
    ["types and units", ":START_ID(Node),:END_ID(Node),weight:double\n1,2,0.5\n2,30,1.25\n"],
    ["bars and quotes", "\"1\"|\"2\"|\"0.5\"\n2|30|1.25\n"],
    ["a comment that names its columns", "# weight target source\n0.5 2 1\n1.25 30 2\n"],
    ["a comment that names other columns", "# Directed graph, from a to b\n1 2 0.5\n2 30 1.25\n"]
  ])("with %s", (_, text) => expect(edges(text)).toBe(expected))

  it.each([
    "to_vertex,from_vertex",
    "Destination airport ID,Source airport ID",
    "to node,from node",
    "targetPage,sourcePage",
    ":END_ID(Person),:START_ID(Person)",
    "start_date,target_user,source_user"
  ])("has the direction of its header: %s", (header) => {
    const row = header.startsWith("start_date") ? "7,2,1" : "2,1"
    expect(edges(`${header}\n${row}\n`, { isWeighted: false })).toBe("1-2")
  })

  it("does not read times as vertices", () => {
    expect(() => edges("user,friend,from_time,to_time\n1,2,100,200\n", { isWeighted: false })).toThrow("line 1")
  })

  it("of Gephi says for each edge whether it has a direction", () => {
    expect(edges("Source,Target,Type\n1,2,Undirected\n3,2,Directed\n", { isWeighted: false })).toBe("1-2 2-1 3-2")
  })

  it("needs weights only if they are read", () => {
    for (const text of ["1 2 -5\n2 3 1\n", "1 2 5\n2 3\n", "1,2,x\n2,3,y\n", "source,target,km\n1,2,3\n2,3,4\n"]) {
      expect(() => read(text)).toThrow(/^line [12]: expected a .*weight/)
      expect(edges(text, { isWeighted: false })).toBe("1-2 2-3")
    }
  })

  it.each([
    ["1 2 3 4\n2 1 3 4 5\n", "line 2: expected as many columns as the first edge has, found \"2 1 3 4 5\""],
    ["a,b,c\n1,2,3\n", "line 1: expected a header that calls a column `weight`, found \"a,b,c\""],
    ["x,y,z\n1,2,3\n", "line 1: expected a header that calls two columns `source` and `target`, found \"x,y,z\""],
    ["alice,bob\n", "line 1: expected vertices that are integers from 0 to 2^64 - 1, found \"alice,bob\""],
    ["1 234;5\n", "line 1: expected vertices that are integers from 0 to 2^64 - 1, found \"1 234;5\""],
    ["1 2\n#N/A 3\n", "line 2: expected vertices that are integers from 0 to 2^64 - 1, found \"#N/A 3\""],
    ["1,2,\"1,000\"\n", "line 1: expected a weight without a separator of thousands"],
    ["1;2;0,5\n2;3;1.000\n", "line 2: expected a weight without a separator of thousands"],
    ["1 2 1.5\n2 3 1,000\n", "line 2: expected a weight without a separator of thousands"],
    ["1,\"2\n", "line 1: expected a source, a target and perhaps a weight, found \"1,\\\"2\""]
  ])("is refused if it is ambiguous: %j", (text, message) => {
    expect(() => read(text)).toThrow(message)
  })

  it("in another encoding is refused with its name", () => {
    const push = (...bytes: ReadonlyArray<number>) => () =>
      new EdgeReader({ isDirected: true }).push(Uint8Array.from([...bytes, 10]))
    expect(push(0xff, 0xfe, 0x31, 0)).toThrow("UTF-16")
    expect(push(0x1f, 0x8b, 8, 0)).toThrow("gzip")
  })
})

describe("Matrix Market and DIMACS", () => {
  const matrix = (field: string, ...lines: ReadonlyArray<string>) =>
    `%%MatrixMarket matrix coordinate ${field}\n% a comment\n${lines.join("\n")}\n`

  it("are recognised by their first line, and keep their ids", () => {
    expect(edges(matrix("pattern general", "4 4 2", "1 2", "2 3"))).toBe("1-2 2-3")
    expect(edges(matrix("integer symmetric", "4 4 2", "2 1 7", "3 3 1"))).toBe("1-2:7 2-1:7 3-3:1")
    expect(edges("c a comment\np sp 4 2\na 1 2 5\na 2 3 6\n")).toBe("1-2:5 2-3:6")
    expect(edges("p edge 4 2\ne 1 2\ne 2 3\n")).toBe("1-2 2-1 2-3 3-2")
    expect(edges("p edge 4 1\ne 1 2 7\n")).toBe("1-2:7 2-1:7")
    expect(edges("p max 4 2\nn 1 s\nn 4 t\na 1 2 5\na 2 3 6\n")).toBe("1-2:5 2-3:6")
    expect([...read("p sp 4 1\na 1 2 5\n").names]).toEqual([1, 2, 3, 4])
  })

  it("are recognised by the extension of a file, in upper and lower case", () => {
    expect(["a.GR", "a.Mtx", "a.GRAPH", "a.metis", "a.txt"].map(formatOf))
      .toEqual(["dimacs", "matrix-market", "metis", "metis", "edges"])
  })

  it.each([
    [matrix("real general", "3 3 3", "1 2 1", "2 3 1"), "the header declares 3 edges, and the file has 2"],
    ["p sp 3 1\na 1 2 1\na 2 3 1\n", "the header declares 1 edges, and the file has 2"],
    [matrix("real general", "3 3 1", "1 4 1"), "line 4: expected vertices from 1 to 3, found \"1 4 1\""],
    [matrix("real general", "3 4 1", "1 2 1"), "line 3: expected a square matrix"],
    [matrix("complex general", "3 3 1", "1 2 1 1"), "line 1: expected `%%MatrixMarket"],
    ["p sp 200000000 1\na 1 2 3\n", "line 1: expected at most 1048576 vertices"]
  ])("are refused if they contradict their header: %#", (text, message) => {
    expect(() => read(text)).toThrow(message)
  })
})
