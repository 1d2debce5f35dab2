/**
 * Appends to a log in etcd.
 *
 * The key `head` names the last batch of entries. An append compares the head that it knows, and writes the next batch
 * and the new head, in one transaction. So a repeated request finds another head and has no effect, and its batch,
 * whose name is unique, shows whether the first one was executed.
 *
 * One transaction is under way at a time, and appends that come meanwhile share the next one.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Scope from "effect/Scope"
import { Writer } from "../../../network/Bytes.js"
import { turn } from "../../../time/EventLoop.js"
import type { Appended, Limits, Log } from "../../SharedLog.js"
import { type LogError, LogOutcomeUnknown, type LogRefused } from "../../SharedLogError.js"
import { appendBy } from "../directAppend.js"
import { engine, type EtcdClient, refusal, Unanswered, unavailable, unknownOr } from "./client.js"
import { type Keys, nameAt, positionOf } from "./keys.js"
import { countOf, get, is, put, textOf, type Txn, type TxnResponse } from "./requests.js"
import { type View, viewed } from "./view.js"

interface Waiting {
  readonly entries: ReadonlyArray<Uint8Array>
  readonly bytes: number
  /** Answers the caller. */
  readonly resume: (answer: Exit.Exit<Appended, LogError | LogOutcomeUnknown>) => void
}

export const formatVersion = 1

/**
 * After a conflict, this number of transactions also read the head if their comparison fails. Other transactions leave
 * that to a second request, which saved 0.2 of 3.4 ms for each of them in one trial.
 */
const contendedAppends = 32

const encode = (group: ReadonlyArray<Waiting>): Uint8Array => {
  const writer = new Writer(group.reduce((sum, { bytes, entries }) => sum + bytes + 4 * entries.length, 1))
  writer.u8(formatVersion)
  for (const { entries } of group) for (const entry of entries) writer.blob(entry)
  return writer.bytes.subarray(0, writer.length)
}

export const makeAppend = (
  client: EtcdClient,
  keys: Keys,
  view: View,
  limits: Limits,
  /** The name of this client. */
  own: string
): Effect.Effect<Log["append"], never, Scope.Scope> =>
  Effect.gen(function*() {
    const waiting: Array<Waiting> = []
    /** The appends of the transaction that is under way. */
    let sent: ReadonlyArray<Waiting> = []
    const news = Effect.unsafeMakeLatch()
    /** As the next append expects it. */
    let head: string | undefined
    let batches = 0
    /** The number of appends until the log counts as uncontended again. */
    let contended = 1

    /** Succeeds with the position before the first entry. */
    const commit = (group: ReadonlyArray<Waiting>): Effect.Effect<number, LogError | LogOutcomeUnknown> =>
      Effect.gen(function*() {
        const value = encode(group)
        const count = group.reduce((sum, { entries }) => sum + entries.length, 0)
        for (;;) {
          const before = positionOf(head)
          const batch = nameAt(before + count, `${own}-${batches++}`)
          const { check, operations } = view.look()
          const looks = () => [...operations(), get(keys.batches + batch, { count_only: true })]
          const isContended = contended > 0
          const written = yield* write(client, keys, batch, {
            compare: [is(keys.head, head)],
            success: [put(keys.head, batch), put(keys.batches + batch, value), put(keys.news + own, batch)],
            ...(isContended && { failure: looks() })
          }).pipe(Effect.mapError((error) => error._tag === "Unanswered" ? unknownOr(error) : error))
          if (written.succeeded === true) {
            if (isContended) contended--
            head = batch
            view.saw(batch)
            return before
          }
          contended = contendedAppends
          const answer = isContended ? written : yield* lookAfter(client, written, looks())
          const now = yield* check(answer)
          head = now.head
          if (!written.isRepeated) continue
          if (countOf(answer, viewed) > 0) return before // an earlier try of this request has written it
          if (now.floor >= before + count) {
            return yield* new LogOutcomeUnknown({ engine, detail: "the log has been compacted at this position" })
          }
        }
      })

    const work = Effect.gen(function*() {
      yield* news.await
      yield* news.close
      while (waiting.length > 0) {
        const group = take(waiting, limits)
        const exit = yield* Effect.exit(commit(sent = group))
        sent = []
        answer(group, exit)
        if (Exit.isSuccess(exit)) yield* turn // a caller that was answered can append again before the next request leaves
        else { // a caller waits only once for an etcd that does not answer
          const failure = Exit.fail(unavailable({ detail: "the request before this one failed" }))
          for (const { resume } of waiting.splice(0)) resume(failure)
        }
      }
    })
    yield* Effect.addFinalizer(() =>
      Effect.map(Effect.fiberId, (id) => {
        for (const { resume } of [...sent, ...waiting.splice(0)]) resume(Exit.interrupt(id))
      })
    )
    yield* Effect.forkScoped(Effect.forever(work))

    return appendBy((entries, resume) => {
      const bytes = entries.reduce((sum, { length }) => sum + length, 0)
      const asked = { entries, bytes, resume }
      if (entries.length > limits.appendEntries || bytes > limits.appendBytes) {
        const most = `an append holds at most ${limits.appendEntries} entries and ${limits.appendBytes} bytes`
        resume(Exit.fail(refusal("TooLarge", `${entries.length} entries with ${bytes} bytes: ${most}`)))
      } else {
        waiting.push(asked)
        news.unsafeOpen()
      }
      return () => {
        const at = waiting.indexOf(asked)
        if (at >= 0) waiting.splice(at, 1)
      }
    })
  })

/** Reads what a transaction would have read after its comparison failed. A repeated one may have been executed. */
const lookAfter = (
  client: EtcdClient,
  { isRepeated }: TxnResponse,
  success: Txn["success"]
): Effect.Effect<TxnResponse, LogError | LogOutcomeUnknown> =>
  Effect.mapError(client.txn({ success }), (error) => {
    if (isRepeated) return new LogOutcomeUnknown({ engine, detail: error.detail, cause: error })
    return error._tag === "Unanswered" ? unavailable(error) : error
  })

/** Writes a batch. If etcd answers that it is full, looks whether it has executed the write nevertheless. */
const write = (
  client: EtcdClient,
  keys: Keys,
  batch: string,
  txn: Txn
): Effect.Effect<TxnResponse, LogRefused | Unanswered> =>
  Effect.catchAll(client.txn(txn), (error) => {
    if (error._tag === "LogRefused" || error.isFull !== true || error.isSent) return Effect.fail(error)
    return client.txn({ success: [get(keys.batches + batch, { count_only: true }), get(keys.floor)] }).pipe(
      Effect.mapError((cause) => new Unanswered({ isSent: true, detail: error.detail, cause })),
      Effect.filterOrFail((answer) => countOf(answer, 0) > 0, (answer) => {
        const isCompacted = Number(textOf(answer, 1) ?? 0) >= positionOf(batch) // with this batch, if it was written
        return isCompacted ? new Unanswered({ isSent: true, detail: error.detail, cause: error }) : error
      })
    )
  })

/** Removes the first appends that fit into one request. */
const take = (waiting: Array<Waiting>, limits: Limits): ReadonlyArray<Waiting> => {
  let count = 0
  for (let bytes = 0; count < waiting.length; count++) {
    bytes += waiting[count]!.bytes
    if (count > 0 && bytes > limits.appendBytes) break
  }
  return waiting.splice(0, count)
}

/** Gives each append its positions, or the error of their request. */
const answer = (group: ReadonlyArray<Waiting>, exit: Exit.Exit<number, LogError | LogOutcomeUnknown>): void => {
  if (Exit.isFailure(exit)) {
    for (const { resume } of group) resume(Exit.failCause(exit.cause))
    return
  }
  let previous = exit.value
  for (const { entries, resume } of group) {
    const first = previous + 1
    resume(Exit.succeed({ positions: entries.map((_, i) => first + i), previous }))
    previous += entries.length
  }
}
