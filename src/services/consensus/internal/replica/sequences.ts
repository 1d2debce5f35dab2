/**
 * The sequence number of a batch also tells the replicas how to execute it: whether they check its values (`values/check.ts`), and
 * whether they vote on its outcome (`outcomes/Outcomes.ts`). The log stores the sequence, and the
 * signatures of PBFT cover it, so every replica and every replay sees the same request.
 *
 * Sequences come in ranges of eight kinds, which repeat. A client changes its request by skipping to the next range of that kind.
 *
 * | kind | checked | vote |
 * |---|---|---|
 * | 0 | no | |
 * | 1 | yes, and a field that the Schema lacks fails its command | skipped |
 * | 2 | the same | required |
 * | 4 | yes, and such a field is dropped | unspecified |
 * | 5 | the same, only in stored logs | skipped |
 * | 6 | the same, only in stored logs | required |
 *
 * In PBFT, the position within a range with a specified vote also names the Schema of the state (`upgrade/SchemaTags.ts`). Elsewhere it is
 * a stamp, which says whether other releases may execute the batch (`upgrade/ClassGuard.ts`).
 *
 * @internal
 */

/** It is unspecified in the machines of Synod itself, and in logs from before there were votes. */
export type Vote = "unspecified" | "skipped" | "required"

const votes: ReadonlyArray<Vote> = ["unspecified", "skipped", "required"]

/** At 100,000 batches a second, a range lasts five years. */
const range = 2 ** 44

const firstDropping = 4
const kinds = 8

const kindAt = (sequence: number): number => Math.floor(sequence / range) % kinds

export const isCheckedAt = (sequence: number): boolean => kindAt(sequence) > 0

export const refusesExcessAt = (sequence: number): boolean => isCheckedAt(sequence) && kindAt(sequence) < firstDropping

export const voteAt = (sequence: number): Vote => votes[kindAt(sequence) % firstDropping] ?? "required"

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
  const kind = !isChecked ? 0 : vote === "unspecified" ? firstDropping : votes.indexOf(vote)
  if (kindAt(next) === kind && (tag === undefined || Math.floor(schemaTagAt(next) / width) === tag)) return next
  const inThisRound = next - next % round + kind * range + (tag ?? 0) * width * tagRange
  const first = inThisRound >= next ? inThisRound : inThisRound + round
  return Number.isSafeInteger(first) ? first : next
}
