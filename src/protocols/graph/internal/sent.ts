/**
 * The messages that a node keeps for peers that crash. As objects, a message with one vertex takes about 400 bytes, and
 * a search on a long path sends one in each round. So older messages are packed into arrays of numbers.
 */
import type { Column, Said } from "../Computation.js"

/**
 * The messages of some rounds. Each is its number of counts, the counts, its number of columns, and the columns.
 * A column is its class, its length and its elements, or `isLong` for the next one of `long`.
 */
export interface Pack {
  /** The same in all packs of a job. */
  readonly rounds: number
  readonly numbers: Float64Array
  readonly long: ReadonlyArray<Column>
}

/** The messages in the order of their rounds: those of `packs`, then `own`, which has at least the latest one. */
interface Sent {
  readonly packs?: ReadonlyArray<Pack>
  readonly own: ReadonlyArray<Said>
}

/** A longer column can take less memory as it is. */
const longestPacked = 24
const isLong = -1
const classes = [Uint8Array, Int32Array, Uint32Array, Float64Array] as const

const pack = (messages: ReadonlyArray<Said>): Pack => {
  const numbers: Array<number> = []
  const long: Array<Column> = []
  for (const { columns, counts } of messages) {
    numbers.push(counts.length)
    for (const count of counts) numbers.push(count)
    numbers.push(columns.length)
    for (const column of columns) {
      if (column.length > longestPacked) {
        numbers.push(isLong)
        long.push(column)
      } else {
        numbers.push(classes.findIndex((array) => column instanceof array), column.length)
        for (const element of column) numbers.push(element)
      }
    }
  }
  return { rounds: messages.length, numbers: new Float64Array(numbers), long }
}

const unpack = ({ long, numbers, rounds }: Pack): ReadonlyArray<Said> => {
  let at = 0
  let taken = 0
  const next = (): number => numbers[at++]!
  const list = <A>(read: () => A): Array<A> => Array.from({ length: next() }, read)
  const column = (): Column => {
    const kind = next()
    return kind === isLong ? long[taken++]! : new classes[kind]!(list(next))
  }
  return Array.from({ length: rounds }, () => {
    const counts = list(next)
    return { columns: list(column), counts }
  })
}

/** Adds the message of the next round. `isInPlace` appends to the list of packs itself, which saves a copy of it. */
export const withSent = (
  { own, packs = [] }: Sent,
  said: Said,
  { isInPlace, packRounds = 64 }: { readonly isInPlace: boolean; readonly packRounds?: number | undefined }
): Required<Sent> => {
  if (own.length < packRounds) return { packs, own: [...own, said] }
  const all = isInPlace ? packs as Array<Pack> : [...packs] // only the latest state uses the list
  let at = 0
  // a checkpoint can have the messages of several packs
  for (; at + packRounds <= own.length; at += packRounds) all.push(pack(own.slice(at, at + packRounds)))
  return { packs: all, own: [...own.slice(at), said] }
}

/** Returns the messages without the first `skipped` ones. */
export const sentAfter = ({ own, packs = [] }: Sent, skipped: number): ReadonlyArray<Said> => {
  const packRounds = packs[0]?.rounds ?? 1
  const first = Math.min(packs.length, Math.floor(skipped / packRounds))
  return [...packs.slice(first).flatMap(unpack), ...own].slice(skipped - first * packRounds)
}
