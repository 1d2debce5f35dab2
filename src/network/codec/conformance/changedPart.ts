/** @internal */
import * as Chunk from "effect/Chunk"
import * as HashMap from "effect/HashMap"
import * as HashSet from "effect/HashSet"
import { chunk, hashSet } from "./collections.js"
import { changesOf } from "./hashTrees.js"
import { type Conform, Walk } from "./Walk.js"

/** Returns a collection of Effect with only the elements that have changed, and any other value as it is. */
export const changedPart = (value: unknown, before: unknown): unknown => {
  if (HashMap.isHashMap(value) && HashMap.isHashMap(before)) return HashMap.fromIterable(changesOf(value, before))
  const found: Array<unknown> = []
  const note: Conform = (one) => (found.push(one), one)
  const by = (conform: Conform, make: (all: Array<unknown>) => unknown): unknown => {
    conform(value, before, new Walk("state"))
    return found.length === 0 ? value : make(found) // a Schema may refuse an empty one
  }
  if (HashSet.isHashSet(value)) return by(hashSet(note), HashSet.fromIterable)
  if (Chunk.isChunk(value)) return by(chunk(note), Chunk.fromIterable)
  return value
}
