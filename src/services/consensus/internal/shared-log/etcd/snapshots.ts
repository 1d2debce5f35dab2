/**
 * Snapshots of a log in etcd: each piece is a key, and the key `snapshot` names the newest complete one.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { LogCompacted, type LogError } from "../../../SharedLogError.js"
import type { Limits, Log, Snapshot } from "../types.js"
import { type EtcdClient, refusal, unavailable } from "./client.js"
import { type Keys, makeUnique, nameAt, ordered, positionOf } from "./keys.js"
import { get, is, type Operation, pairOf, put, remove, removeAll, textOf } from "./requests.js"

/** What the key `snapshot` holds: the name and the number of pieces. */
const parse = (text: string): readonly [name: string, pieces: number] => {
  const [name = "", pieces] = text.split(" ")
  return [name, Number(pieces)]
}

/** `head` fails if the log has lost entries, whose effect a snapshot of this client would bring back. */
export const makeSnapshots = (
  client: EtcdClient,
  log: string,
  keys: Keys,
  limits: Limits,
  head: Log["head"]
): Log["snapshot"] => {
  const txn = (success: ReadonlyArray<Operation>, key?: string, value?: string) =>
    client.txn({
      ...(key !== undefined && { compare: [is(key, value)] }),
      success,
      failure: [get(keys.snapshot)]
    }).pipe(Effect.catchTag("Unanswered", (error) => Effect.fail(unavailable(error))))
  const newest = Effect.map(txn([get(keys.snapshot)]), (answer) => textOf(answer, 0))
  const pieceOf = (name: string, index: number): string => `${keys.pieces}${name}/${ordered(index)}`

  const write = <E>(name: string, pieces: Stream.Stream<Uint8Array, E>) =>
    Stream.runFoldEffect(pieces, () => 0, (count, piece) =>
      piece.length > limits.pieceBytes
        ? Effect.fail(refusal("TooLarge", `a piece has ${piece.length} bytes, and the limit is ${limits.pieceBytes}`))
        : Effect.as(txn([put(pieceOf(name, count), piece)]), count + 1))

  /** Names the new snapshot as the newest one, unless there is one that is as new. Deletes what it replaces. */
  const publish = (name: string, pieces: number, before: string | undefined): Effect.Effect<void, LogError> =>
    Effect.gen(function*() {
      const text = `${name} ${pieces}`
      const replaced = [
        // also those that were never completed
        remove(keys.pieces, keys.pieces + ordered(positionOf(name))),
        put(keys.snapshot, text)
      ]
      const answer = yield* txn(replaced, keys.snapshot, before)
      const now = answer.succeeded ? text : textOf(answer, 0)
      if (now === text) return
      if (isCovered(positionOf(name), now)) yield* txn([removeAll(`${keys.pieces}${name}/`)])
      else yield* publish(name, pieces, now)
    })

  return {
    save: <E>({ pieces, position }: Snapshot<E>) =>
      Effect.gen(function*() {
        const before = yield* newest
        if (isCovered(position, before)) return
        const name = nameAt(position, makeUnique())
        const count = yield* Effect.onExit(
          Effect.tap(write(name, pieces), head),
          (exit) => Exit.isSuccess(exit) ? Effect.void : Effect.ignore(txn([removeAll(`${keys.pieces}${name}/`)]))
        )
        yield* publish(name, count, before)
      }),
    load: Effect.map(newest, (text) =>
      Option.map(Option.fromNullishOr(text), (text) => {
        const [name, count] = parse(text)
        const piece = (index: number) =>
          Effect.flatMap(txn([get(pieceOf(name, index)), get(keys.snapshot)]), (answer) => {
            const found = pairOf(answer, 0)
            if (found !== undefined) return Effect.succeed(found.value)
            const now = textOf(answer, 1)
            const detail =
              `the snapshot at position ${positionOf(name)} of the log ${JSON.stringify(log)} lacks the key ` +
              `${pieceOf(name, index)}; a node that still runs replaces it with its next snapshot, or else restore etcd`
            return Effect.fail(
              now === text ? refusal("Damaged", detail) : new LogCompacted({ log, floor: positionOf(now) })
            )
          })
        return {
          position: positionOf(name),
          pieces: Stream.mapEffect(count === 0 ? Stream.empty : Stream.range(0, count - 1), piece)
        }
      }))
  }
}

const isCovered = (position: number, snapshot: string | undefined): boolean =>
  snapshot !== undefined && positionOf(snapshot) >= position
