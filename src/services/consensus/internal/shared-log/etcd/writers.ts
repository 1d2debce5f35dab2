/**
 * What a log in etcd remembers of its compacted batches: the last position of each recent writer.
 *
 * A writer stops when it finds that the log has lost a batch that it saw, and takes another name when an outcome is
 * unknown. So if the log has a later batch of a writer, it also had the earlier ones.
 *
 * @internal
 */
import { positionOf } from "./keys.js"

/** The content of the key `writers`. It covers the positions after `after` and up to `through`. */
interface Writers {
  readonly after: number
  readonly through: number
  readonly last: ReadonlyArray<readonly [writer: string, position: number]>
}

const mostWriters = 1_024

/** The name of a batch is `POSITION-WRITER-NUMBER`. */
const writerOf = (batch: string): string => batch.split("-")[1] ?? ""

/** Nothing is known if the key is missing or ends at another floor, as in a log of format 2. */
const parse = (text: string | undefined, floor: number): Writers => {
  const stored = text === undefined ? undefined : JSON.parse(text) as Writers
  return stored?.through === floor ? stored : { after: floor, through: floor, last: [] }
}

/** Returns the content of the key when the floor moves to `through`, which removes these batches. */
export const afterCompaction = (
  text: string | undefined,
  floor: number,
  through: number,
  batches: ReadonlyArray<string>
): string => {
  const { after, last } = parse(text, floor)
  const all = [...new Map([...last, ...batches.map((batch) => [writerOf(batch), positionOf(batch)] as const)])]
    .sort(([, a], [, b]) => b - a)
  const next: Writers = { after: all[mostWriters]?.[1] ?? after, through, last: all.slice(0, mostWriters) }
  return JSON.stringify(next)
}

/** Whether a batch at or below the floor is certainly not among those that were compacted. */
export const lacks = (text: string | undefined, floor: number, batch: string): boolean => {
  const { after, last } = parse(text, floor)
  const position = positionOf(batch)
  return position > after && !last.some(([writer, at]) => writer === writerOf(batch) && at >= position)
}
