/**
 * The names of the rows of `keys`. They are a stored format.
 *
 * ```
 * short name   13 characters of hashes: of the actor (1) and of the key (12)
 * long name    `~`, 5 characters of the hash of the actor, and those 12. So the rows of one actor lie together
 * pointer      a long name and `<`, with an empty value. It leads a purge to the row that has the short name
 * ```
 *
 * The key of a message has a long name. That of a transaction, which belongs to no actor, has a short one. So have the copies of
 * keys, and all keys that Synod 0.9.0 or earlier has stored. A row with a short name has a pointer if it names its actor.
 */
import { workIn } from "../rows/origins.js"
import * as records from "../rows/records.js"
import { hashed, part } from "../rows/rowKeys.js"
import { readable } from "../stores/listings.js"

/** All short names lie below this. */
export const longMark = "~"

export const nameOf = (actorKey: string, { isDerived, text }: Pick<records.Key, "isDerived" | "text">): string =>
  `${actorKey}/${isDerived ? "d" : "k"}${part(text)}`

/** Its first character begins the short names of the actor's keys, and the others are in their rows. */
export const actorHashOf = (actorKey: string): string => hashed(actorKey).slice(0, 9)

const hashOf = (actorHash: string, name: string): string => actorHash[0] + hashed(name).slice(1)

/** Returns what the long names and the pointers of an actor begin with. Those of another actor rarely begin so too. */
export const prefixOf = (actorHash: string): string => longMark + actorHash.slice(0, 5)

const longNameOf = (actorHash: string, shortName: string): string => prefixOf(actorHash) + shortName.slice(1)

/** Returns the short name for a long name or a pointer, and any other name as it is. Both rows of a key share the lock of that name. */
export const shortNameOf = (row: string): string => /^~[\w-]{17}<?$/.test(row) ? row[1] + row.slice(6, 18) : row

export const isPointer = (row: string): boolean => /^~[\w-]{17}<$/.test(row)

/** Returns the pointer that a row needs, if it needs one. */
export const pointerOf = (row: string, value: Uint8Array | undefined): string | undefined => {
  if (value === undefined || row.startsWith(longMark)) return undefined
  const [actor] = readable(() => records.keyRow.decode(value).actor)
  return actor && `${longNameOf(row[0] + actor, row)}<`
}

/**
 * A job or a send may repeat a key of the application that another caller has made, and that expires while it still needs it.
 * So it gets a copy of its own, which it retains and renews like a derived key.
 */
const hashOfCopy = (actorHash: string, name: string, origin: string | undefined): string | undefined => {
  const { actor, job = actor, partition, send = job } = workIn(origin) ?? {}
  return send === undefined ? undefined : hashOf(actorHash, `${name}/${partition}/${send}`)
}

/** A key, with the actor to which it belongs, and the `origin` of its call. */
export interface Named {
  readonly actorKey: string
  readonly key: Pick<records.Key, "isDerived" | "text">
  readonly origin?: string | undefined
}

export const namesOf = ({ actorKey, key, origin }: Named) => {
  const name = nameOf(actorKey, key)
  const actorHash = actorHashOf(actorKey)
  const short = hashOf(actorHash, name)
  const copy = key.isDerived ? undefined : hashOfCopy(actorHash, name, origin)
  return { name, actorHash, short, long: longNameOf(actorHash, short), copy }
}

export const namesOfDerived = (actorKey: string, text: string) => namesOf({ actorKey, key: { isDerived: true, text } })

export const rowOfGiven = (actorKey: string, text: string): string =>
  namesOf({ actorKey, key: { isDerived: false, text } }).long
