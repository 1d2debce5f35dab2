/**
 * The keys of a shared log in etcd.
 *
 * @internal
 */
import { randomBytes } from "node:crypto"

/** A name as a part of a key: any text, without a slash. */
const partOf = (name: string): string =>
  encodeURIComponent(name.replaceAll(/\p{Surrogate}/gu, (half) => `%u${half.charCodeAt(0).toString(16)}`))

export const keysOf = (prefix: string, log: string) => {
  const root = `${prefix}/${partOf(log)}/`
  return {
    /** The name of the last batch of entries. */
    head: `${root}head`,
    /** The position up to which the log is compacted. */
    floor: `${root}floor`,
    /** What is known of the compacted batches (`writers.ts`). */
    writers: `${root}writers`,
    /** Before the names of batches. */
    batches: `${root}entries/`,
    /** Before the names of clients. Each has the last batch that its client reported. */
    news: `${root}news/`,
    /** Before the names of clients that wait for their turn to append (`turns.ts`). */
    turns: `${root}turns/`,
    /** Names the newest snapshot, and says how many pieces it has. */
    snapshot: `${root}snapshot`,
    pieces: `${root}pieces/`,
    /** Exists while somebody leads. */
    leader: `${root}leader`
  }
}
export type Keys = ReturnType<typeof keysOf>

/** Positions in this form have the order of their numbers. */
export const ordered = (position: number): string => position.toString(16).padStart(14, "0")

/** A name that nothing else has. */
export const makeUnique = (): string => randomBytes(8).toString("hex")

/** The name of a snapshot, or of a batch whose last entry is at the position. `unique`: it is used once. */
export const nameAt = (position: number, unique: string): string => `${ordered(position)}-${unique}`

/** The position in a name. 0 without one. */
export const positionOf = (name: string | undefined): number => name === undefined ? 0 : parseInt(name, 16)
