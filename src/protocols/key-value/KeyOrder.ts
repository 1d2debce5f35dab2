/**
 * The keys of a store in their order. A version is immutable, and the next one costs the chunks that change.
 *
 * Keys are ordered as JavaScript compares strings: by UTF-16 code units.
 *
 * @since 0.2.0
 */

/** Chunks have between half and twice as many keys. */
const chunkKeys = 512

/** Keys that are sorted or merged between two pauses. */
const stepKeys = 512

type Keys = ReadonlyArray<string>

/**
 * @since 0.2.0
 * @category models
 */
export class KeyOrder {
  /**
   * The order of no keys.
   */
  static readonly empty: KeyOrder = new KeyOrder([])

  /** No chunk is empty. */
  private constructor(private readonly chunks: ReadonlyArray<Keys>) {}

  /**
   * Adds and removes keys, and yields where the caller can pause. The order has the removed keys, and not the added
   * ones.
   */
  *changed(added: Keys, removed: ReadonlySet<string>): Generator<void, KeyOrder> {
    if (added.length === 0 && removed.size === 0) return this
    const updates = yield* sorted(added)
    const removals = yield* sorted([...removed])
    const chunks: Array<Keys> = []
    let next = 0
    let gone = 0
    for (let i = 0; i < Math.max(1, this.chunks.length); i++) {
      const chunk = this.chunks[i] ?? []
      const end = this.chunks[i + 1]?.[0]
      const [first, firstGone] = [next, gone]
      next = end === undefined ? updates.length : positionOf(updates, end)
      gone = end === undefined ? removals.length : positionOf(removals, end)
      if (next === first && gone === firstGone) {
        chunks.push(chunk)
        continue
      }
      const rest = gone === firstGone ? chunk : chunk.filter((key) => !removed.has(key))
      yield* cut(yield* merged(rest, updates.slice(first, next)), chunks)
    }
    return new KeyOrder(chunks)
  }

  get size(): number {
    return this.chunks.reduce((sum, { length }) => sum + length, 0)
  }

  /** Returns the number of keys before this one. */
  rank(key: string): number {
    const at = this.chunkOf(key)
    let count = 0
    for (let i = 0; i < at; i++) count += this.chunks[i]!.length
    return count + positionOf(this.chunks[at] ?? [], key)
  }

  /** Iterates over the keys from this one on. */
  *from(key: string): IterableIterator<string> {
    let at = this.chunkOf(key)
    let position = positionOf(this.chunks[at] ?? [], key)
    for (; at < this.chunks.length; at++) {
      const chunk = this.chunks[at]!
      for (; position < chunk.length; position++) yield chunk[position]!
      position = 0
    }
  }

  /** The last chunk whose first key is not behind this one. */
  private chunkOf(key: string): number {
    let low = 0
    let high = this.chunks.length
    while (low < high) {
      const middle = (low + high) >> 1
      if (this.chunks[middle]![0]! <= key) low = middle + 1
      else high = middle
    }
    return Math.max(0, low - 1)
  }
}

/** The number of keys before this one. */
const positionOf = (keys: Keys, key: string): number => {
  let low = 0
  let high = keys.length
  while (low < high) {
    const middle = (low + high) >> 1
    if (keys[middle]! < key) low = middle + 1
    else high = middle
  }
  return low
}

/** Cuts keys into chunks. A small rest joins the chunk before it. */
function* cut(keys: Keys, into: Array<Keys>): Generator<void> {
  const last = into.at(-1)
  if (last !== undefined && last.length + keys.length <= chunkKeys) {
    into[into.length - 1] = [...last, ...keys]
    return
  }
  if (keys.length > 0 && keys.length <= 2 * chunkKeys) into.push(keys)
  else {
    for (let at = 0; at < keys.length; at += chunkKeys) {
      into.push(keys.slice(at, at + chunkKeys))
      yield
    }
  }
}

/** Sorts by merging, so that a million keys never block. */
function* sorted(keys: Keys): Generator<void, Keys> {
  let runs: Array<Keys> = []
  for (let at = 0; at < keys.length; at += stepKeys) {
    runs.push(keys.slice(at, at + stepKeys).sort())
    yield
  }
  while (runs.length > 1) {
    const longer: Array<Keys> = []
    for (let i = 0; i < runs.length; i += 2) longer.push(yield* merged(runs[i]!, runs[i + 1] ?? []))
    runs = longer
  }
  return runs[0] ?? []
}

function* merged(a: Keys, b: Keys): Generator<void, Keys> {
  if (a.length === 0) return b
  if (b.length === 0) return a
  const all: Array<string> = []
  let i = 0
  let j = 0
  while (i < a.length && j < b.length) {
    all.push(a[i]! < b[j]! ? a[i++]! : b[j++]!)
    if (all.length % stepKeys === 0) yield
  }
  for (; i < a.length; i++) all.push(a[i]!)
  for (; j < b.length; j++) all.push(b[j]!)
  return all
}
