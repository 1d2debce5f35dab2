/**
 * The sequence number of a batch also tells the replicas how to execute it: whether they check its values (`values/check.ts`), and
 * whether they vote on its outcome (`outcomes/Outcomes.ts`). The log stores the sequence, and the
 * signatures of PBFT cover it, so every replica and every replay sees the same request.
 *
 * Sequences come in ranges of eight kinds, which repeat. A client changes its request by skipping to the next range of that kind.
 *
 * | kind | check | vote |
 * |---|---|---|
 * | 0 | none | |
 * | 3 | strict | skipped |
 * | 7 | strict | required |
 * | 4 | types | unspecified |
 * | 1, 2 | fields, only in stored logs | skipped, required |
 * | 5, 6 | types, only in stored logs | skipped, required |
 *
 * In PBFT, the position within a range with a specified vote also names the Schema of the state (`upgrade/SchemaTags.ts`). Elsewhere it is
 * a stamp, which says whether other releases may execute the batch (`upgrade/ClassGuard.ts`).
 *
 * @internal
 */

/** It is unspecified in the machines of Synod itself, and in logs from before there were votes. */
export type Vote = "unspecified" | "skipped" | "required"

/**
 * What fails a command. Each check includes the one before it.
 *
 * - `types`: a state without an encoding. A field that the Schema lacks is dropped.
 * - `fields`: such a field too.
 * - `strict`: also a value that breaks a filter, and a change of the state in place.
 */
export type Check = "none" | "types" | "fields" | "strict"

const checks: ReadonlyArray<Check> = ["none", "fields", "fields", "strict", "types", "types", "types", "strict"]

const votes: ReadonlyArray<Vote> = [
  "unspecified",
  "skipped",
  "required",
  "skipped",
  "unspecified",
  "skipped",
  "required",
  "required"
]

/** The kinds of the checked batches that a client proposes. */
const checkedKinds: Record<Vote, number> = { unspecified: 4, skipped: 3, required: 7 }

/** At 100,000 batches a second, a range lasts five years. */
const range = 2 ** 44

const kinds = 8

const kindAt = (sequence: number): number => Math.floor(sequence / range) % kinds

export const checkAt = (sequence: number): Check => checks[kindAt(sequence)]!

export const isCheckedAt = (sequence: number): boolean => checkAt(sequence) !== "none"

export const voteAt = (sequence: number): Vote => votes[kindAt(sequence)]!

/** A range has a part for each tag. The tag 0 stands for none. */
export const maxSchemaTag = 4_095

const tagRange = range / (maxSchemaTag + 1)

export const schemaTagAt = (sequence: number): number =>
  voteAt(sequence) === "unspecified" ? 0 : Math.floor(sequence % range / tagRange)

/** The number of tags that one stamp covers. */
export const stampWidth = (maxSchemaTag + 1) / 2

export const stampAt = (sequence: number): number | undefined =>
  voteAt(sequence) === "unspecified" ? undefined : Math.floor(schemaTagAt(sequence) / stampWidth)

/**
 * Returns the next sequence of a session. Without a `tag`, the position within its range means nothing. With a `width`, `tag` is a
 * stamp. When no range is left, after 64 rounds of kinds, it keeps the last request.
 */
export const sequenceAfter = (
  last: number,
  isChecked: boolean,
  vote: Vote = "unspecified",
  tag?: number,
  width = 1
): number => {
  const [next, round] = [last + 1, kinds * range]
  const kind = isChecked ? checkedKinds[vote] : 0
  if (kindAt(next) === kind && (tag === undefined || Math.floor(schemaTagAt(next) / width) === tag)) return next
  const inThisRound = next - next % round + kind * range + (tag ?? 0) * width * tagRange
  const first = inThisRound >= next ? inThisRound : inThisRound + round
  return Number.isSafeInteger(first) ? first : next
}
