/** The parts of a shape, with the paths by which messages name them. */
import { type Described, follow, mapShape } from "./shape.js"
import { bare } from "./typeNames.js"

export interface Place {
  readonly path: string
  /** The part with its refinements. */
  readonly node: Described
}

/** Returns every part. The parts of one that occurs in several places are listed under the first. */
export const placesIn = (root: Described): ReadonlyArray<Place> => {
  const places: Array<Place> = [{ path: "", node: root }]
  const seen = new Set<Described>()
  for (const { node, path } of places) {
    const { base } = bare(node)
    if (seen.has(base)) continue
    seen.add(base)
    const { shape } = base
    const add = (step: string, part: Described) => places.push({ path: path + step, node: follow(part) })
    if (shape.kind !== "struct") mapShape(shape, (part) => add(wrappers.includes(shape.kind) ? "" : "[]", part))
    else {
      for (const { name, of } of shape.fields) add(path === "" ? name : `.${name}`, of)
      if (shape.entries === undefined) continue
      add("[key]", shape.entries.key)
      add("[]", shape.entries.value)
    }
  }
  return places
}

const wrappers: ReadonlyArray<string> = ["union", "padded", "encoded", "cached", "codec"]
