/** Codecs that are not derived from a Schema: combinators, whose parts are matched by position, and those written by hand. */
import { type Composed, type Described, type HandWritten, unnamed } from "../description/shape.js"
import { say } from "../description/typeNames.js"
import { refusing, type Relate, type Relation, some, type Terms } from "./relation.js"

export const relateComposed = (out: Relation, from: Composed<Described>, to: Composed<Described>, go: Relate): void => {
  if (from.of.length !== to.of.length) return out.refuse(say({ shape: from }), say({ shape: to }))
  if (from.kind === "persistentMap") {
    const value = out.use("[]", go(from.of[0]!, to.of[0]!))
    out.run = (reader, writer) => {
      const count = reader.count()
      writer.varint(count)
      for (let i = 0; i < count; i++) {
        writer.string(reader.string())
        value(reader, writer)
      }
    }
    return
  }
  const isEqual = (i: number, j: number) =>
    !some(go(from.of[i]!, to.of[j]!), ({ findings, isDirect }) => findings.length > 0 || !isDirect)
  const isNamed = ({ shape }: Described) => shape.kind !== "codec" || shape.format !== unnamed
  /** The place to which a part has moved, by its name or else by its Schema, or -1. */
  const newPlaceOf = (i: number): number => {
    const name = from.names?.[i] ?? unnamed
    const named = name === unnamed || to.names?.[i] === name ? -1 : to.names?.indexOf(name) ?? -1
    if (named >= 0 || isEqual(i, i)) return named
    return to.of.findIndex((other, j) => isNamed(other) && isEqual(i, j) && !isEqual(j, j))
  }
  const parts = from.of.map((part, i) => {
    // a part that has left its place for that of another must not be read as an edited one
    const moved = newPlaceOf(i)
    if (moved < 0) return out.use(from.kind === "cached" ? "" : `[${i}]`, go(part, to.of[i]!), true)
    const after = `${say(to.of[i]!)} (the earlier part is now at [${moved}])`
    out.note("refused", say(part), after, `[${i}]`)
    return refusing(say(part), after)
  })
  out.run = (reader, writer) => {
    for (const part of parts) part(reader, writer)
  }
}

/** Whether one of the two was written by hand, and the other one is taken to have the same bytes. */
export const isSameByHand = ({ shape: from }: Described, { shape: to }: Described): boolean =>
  [from, to].some((shape) => shape.kind === "codec" && shape.format === unnamed) ||
  (from.kind === "codec" && to.kind === "codec" && from.format === to.format)

export const relateByHand = (out: Relation, w: Described, r: Described, go: Relate, { isDry }: Terms): void => {
  const [from, to] = [insideOf(w), insideOf(r)]
  if (from !== undefined && to !== undefined) {
    out.run = out.wrap(go(from, to))
    return
  }
  const { decode, encode } = r.decode === undefined ? w : r
  if (isDry) return
  if (decode === undefined || encode === undefined) return out.refuse(say(w), "nothing that could skip it")
  out.run = (reader, writer) => encode(decode(reader), writer)
}

const insideOf = ({ shape }: Described): HandWritten<Described>["of"] => shape.kind === "codec" ? shape.of : undefined
