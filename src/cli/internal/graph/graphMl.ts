/** GraphML. Nested graphs belong to their outer graph. The parser loads no DTD, and expands no entities of the file. */
import { SaxesParser } from "saxes"
import { MalformedLine } from "../../../protocols/graph/Lines.js"
import type { Edge, GraphBuilder } from "./names.js"

type Attributes = { readonly [name: string]: string | undefined }

/** An open element. `onText` receives its text at its end. */
interface Element {
  readonly name: string
  readonly attributes: Attributes
  readonly onText: ((text: string) => void) | undefined
}

export const readGraphMl = (text: string, graph: GraphBuilder): void => {
  const parser = new SaxesParser()
  const open: Array<Element> = []
  /** The names of the attributes by the ids of their keys, and the default values of those of edges. */
  const keys = new Map<string | undefined, string>()
  const defaults = new Map<string, string>()
  const edges: Array<Edge & { readonly attributes: Map<string, string> }> = []
  let graphs = 0
  let content = ""

  const begin = (name: string, attributes: Attributes): Element["onText"] => {
    const { line } = parser
    const parent = open.at(-1)
    if (parent === undefined && name !== "graphml") throw new MalformedLine(line, "<graphml>", `<${name}>`)
    if (open.some((each) => each.name === "data")) return undefined // the extensions of other programs
    const { directed, id, key, source, target } = attributes
    if (name === "key") keys.set(id, attributes["attr.name"] ?? id ?? "")
    else if (name === "node") graph.declare(id, undefined, line)
    else if (name === "hyperedge" || name === "locator") throw new MalformedLine(line, "nodes and edges", `<${name}>`)
    else if (name === "graph" && open.length === 1 && ++graphs > 1) throw new MalformedLine(line, "only one <graph>")
    else if (name === "edge") {
      const direction = directed ?? open.findLast((each) => each.name === "graph")?.attributes["edgedefault"] ??
        "directed"
      const isDirected = directions.get(direction.toLowerCase())
      if (isDirected === undefined) throw new MalformedLine(line, "edges that are directed or undirected", direction)
      const values = new Map(defaults)
      for (const [field, value = ""] of Object.entries(attributes)) {
        if (!structural.test(field)) values.set(field, value)
      }
      edges.push({ source, target, isDirected, attributes: values, line })
    } else if (name === "data" && parent?.name === "edge") {
      return (value) => edges.at(-1)!.attributes.set(keys.get(key) ?? key ?? "", value)
    } else if (name === "default" && ["edge", "all"].includes(parent?.attributes["for"] ?? "all")) {
      return (value) => defaults.set(keys.get(parent?.attributes["id"]) ?? "", value)
    }
    return undefined
  }

  parser.on("opentag", ({ attributes, name: qualified }) => {
    const name = qualified.slice(qualified.indexOf(":") + 1)
    open.push({ name, attributes, onText: begin(name, attributes) })
    content = ""
  })
  parser.on("text", (piece) => content += piece)
  parser.on("cdata", (piece) => content += piece)
  parser.on("closetag", () => open.pop()?.onText?.(content))
  parser.on("error", ({ message }) => {
    throw new RangeError(`line ${parser.line}: the XML is damaged: ${message.replace(/^\d+:\d+: |\.$/g, "")}`)
  })
  // an XML declaration must be first, but people leave empty lines before it
  parser.write(text.replace(/^(\s+)(<\?xml[^>]*>)/, "$2$1")).close()
  graph.connect(edges)
}

/** The XML attributes of an edge that are not data. Some programs write others, such as `weight`. */
const structural = /^(?:id|directed|(?:source|target)(?:port)?|xmlns(?::.*)?)$/

const directions = new Map([
  ["directed", true],
  ["true", true],
  ["1", true],
  ["undirected", false],
  ["false", false],
  ["0", false]
])
