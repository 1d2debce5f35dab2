/**
 * Appends to a log in etcd.
 *
 * The key `head` names the last batch of entries. An append compares the head that it knows, and writes the next batch
 * and the new head, in one transaction. So a repeated request finds another head and has no effect, and its batch,
 * whose name is unique, shows whether the first one was executed.
 *
 * One transaction is under way at a time, and appends that come meanwhile share the next one. Clients that keep losing
 * against others take turns (`turns.ts`).
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as FiberSet from "effect/FiberSet"
import type * as Scope from "effect/Scope"
import { Writer } from "../../../../../network/Bytes.js"
import { type LogError, LogOutcomeUnknown, type LogRefused } from "../../../SharedLogError.js"
import { appendBy } from "../directAppend.js"
import type { Appended, Limits, Log } from "../types.js"
import { engine, type EtcdClient, refusal, Unanswered, unavailable, unknownOr } from "./client.js"
import { type Keys, makeUnique, nameAt, positionOf } from "./keys.js"
import { countOf, exists, get, is, type Operation, put, textOf, type Txn, type TxnResponse } from "./requests.js"
import { type Turn, Turns } from "./turns.js"
import { type View, viewed } from "./view.js"

// Tells other clients of the batches that this client has written. They watch its key in `keys.news`.
// The key is written in the transaction of a batch. It took 0.15 of 3.3 ms in one trial, and each change makes all
// other clients read the log. So a writer that is busy and alone leaves it out of most transactions, and reports its
// last batch by a request of its own.

/** The least time between two reports of such a writer, and the silence after which it reports its last batch. */
const restMillis = 20

class Notifications {
  private toldAt = -Infinity
  /** The last batch, if it was written without news. */
  private untold: string | undefined
  private timer: NodeJS.Timeout | undefined

  /** `send` writes the operation in a transaction of its own, and may fail silently. */
  constructor(
    private readonly key: string,
    private readonly now: () => number,
    private readonly send: (operation: Operation) => void
  ) {}

  /** Returns the operation that tells of a batch, unless its transaction should have none. */
  with(batch: string, isContended: boolean): Operation | undefined {
    const now = this.now()
    if (!isContended && now - this.toldAt < restMillis) return undefined
    this.toldAt = now
    return put(this.key, batch)
  }

  /** A batch was written, with or without its news. */
  written(batch: string, isTold: boolean): void {
    this.untold = isTold ? undefined : batch
    if (!isTold) this.timer = this.timer?.refresh() ?? setTimeout(() => this.tell(), restMillis)
  }

  /** Ends the news. Readers find an untold batch when they poll the log. */
  close(): void {
    clearTimeout(this.timer)
  }

  private tell(): void {
    if (this.untold !== undefined) this.send(put(this.key, this.untold))
    this.untold = undefined
  }
}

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

/** The result is valid until the writer is used again. */
const encode = (group: ReadonlyArray<Waiting>, writer: Writer): Uint8Array => {
  writer.reset()
  writer.u8(formatVersion)
  for (const { entries } of group) for (const entry of entries) writer.blob(entry)
  return writer.bytes.subarray(0, writer.length)
}

/** The position before the first entry of a batch that was written. */
type Outcome = Exit.Exit<number, LogError | LogOutcomeUnknown>

/**
 * Returns a function that writes the entries of a group as the next batch, and one that ends its request. A fiber is
 * needed only after a conflict or a failure.
 */
const committing = (
  client: EtcdClient,
  keys: Keys,
  view: View,
  news: Notifications,
  turns: Turns,
  run: (effect: Effect.Effect<void>) => void
) => {
  /** As the next append expects it. */
  let head: string | undefined
  /** Changes after a try with an unknown outcome: others may have read its batch, whose loss this would not notice. */
  let writer = makeUnique()
  let batches = 0
  /** The number of appends until the log counts as uncontended again. */
  let contended = 1
  let abort = (): void => {}

  /** `begun` is the time of the first try. */
  const commit = (
    value: Uint8Array,
    count: number,
    onDone: (outcome: Outcome) => void,
    begun?: number,
    hasTurn = false
  ): void => {
    const sent = client.now()
    if (positionOf(view.seen) > positionOf(head)) head = view.seen // the comparison fails if the log has lost it
    const [expected, before] = [head, positionOf(head)]
    const batch = nameAt(before + count, `${writer}-${batches++}`)
    const { check, operations } = view.look()
    const looks = () => [...operations(), exists(keys.batches + batch), turns.look]
    const isContended = contended > 0
    const told = news.with(batch, isContended)
    const wrote = (): void => {
      news.written(batch, told !== undefined)
      if (isContended) contended--
      head = batch
      view.saw(batch)
    }
    /** Succeeds with undefined if the batch was written, and otherwise when the next try may start. */
    const conclude = (written: TxnResponse): Effect.Effect<Turn | undefined, LogError | LogOutcomeUnknown> =>
      Effect.gen(function*() {
        if (written.succeeded) return void wrote()
        const tryMillis = client.now() - sent
        contended = contendedAppends
        if (written.isRepeated) writer = makeUnique()
        const answer = isContended ? written : yield* lookAfter(client, written, looks())
        const now = yield* Effect.mapError(
          check(answer),
          (error) => written.isRepeated ? unknownUnlessLost(error) : error
        )
        head = now.head
        if (written.isRepeated) {
          if (countOf(answer, viewed) > 0) return undefined // an earlier try of this request has written it
          if (now.floor >= before + count) return yield* unknown("the log has been compacted at this position")
          // only the queue has stopped this try, so a delayed one can still succeed
          if (head === expected) return yield* unknown("an earlier try may still arrive")
        }
        return yield* turns.await(head, answer.found[viewed + 1]?.pairs ?? [], begun ?? sent, tryMillis)
      })
    abort = client.tryTxn({
      compare: hasTurn ? [is(keys.head, head)] : [is(keys.head, head), turns.isFree],
      success: [
        put(keys.head, batch),
        put(keys.batches + batch, value),
        ...(told === undefined ? [] : [told]),
        ...(hasTurn ? [turns.leave] : [])
      ],
      ...(isContended && { failure: looks() })
    }, (rest) => {
      if (isSucceeded(rest)) {
        wrote()
        return onDone(Exit.succeed(before))
      }
      const written = Effect.mapError(
        whenFull(client, keys, batch, rest),
        (error) => {
          writer = makeUnique()
          return error._tag === "Unanswered" ? unknownOr(error) : error
        }
      )
      run(Effect.map(Effect.exit(Effect.flatMap(written, conclude)), (exit) => {
        if (Exit.isFailure(exit) || exit.value === undefined) return onDone(Exit.map(exit, () => before))
        head = exit.value.head
        commit(value, count, onDone, begun ?? sent, exit.value.isOwn)
      }))
    })
  }
  return { commit, abort: () => abort() }
}

const unknown = (detail: string) => new LogOutcomeUnknown({ engine, detail })

const unknownUnlessLost = (error: LogError): LogError | LogOutcomeUnknown =>
  error._tag === "LogWentBack" ? error : new LogOutcomeUnknown({ engine, detail: error.detail, cause: error })

const isSucceeded = (rest: Effect.Effect<TxnResponse, unknown>): boolean =>
  Exit.isExit(rest) && Exit.isSuccess(rest) && (rest.value as TxnResponse).succeeded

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
    let isBusy = false
    const writer = new Writer()
    /** Set when the Scope has closed. */
    let closed: Outcome | undefined
    const fork = yield* FiberSet.makeRuntime<never, void, never>()
    const run = (effect: Effect.Effect<void>): void => {
      if (closed === undefined) fork(effect)
    }
    const news = new Notifications(
      keys.news + own,
      client.now,
      (told) => run(Effect.ignore(client.txn({ success: [told] })))
    )
    const { abort, commit } = committing(client, keys, view, news, new Turns(client, view, keys, own), run)

    const next = (): void => {
      isBusy = waiting.length > 0
      if (!isBusy) {
        return
      }
      sent = take(waiting, limits)
      try {
        commit(
          encode(sent, writer),
          sent.reduce((sum, { entries }) => sum + entries.length, 0),
          done
        )
      } catch (defect) {
        done(Exit.die(defect))
      }
    }
    const done = (outcome: Outcome): void => {
      const group = sent
      sent = []
      // a caller waits only once for an etcd that does not answer
      const others = Exit.isSuccess(outcome) ? undefined : waiting.splice(0)
      setImmediate(next) // a caller that was answered can append again before the next request leaves
      answer(group, outcome)
      if (others !== undefined) {
        answer(others, Exit.fail(unavailable({ detail: "the request before this one failed" })))
      }
    }
    yield* Effect.addFinalizer(() =>
      Effect.map(Effect.fiberId, (id) => {
        const all = [...sent, ...waiting.splice(0)]
        sent = []
        closed = Exit.interrupt(id)
        abort()
        news.close()
        answer(all, closed)
      })
    )

    return appendBy((entries, resume) => {
      const bytes = entries.reduce((sum, { length }) => sum + length, 0)
      const asked = { entries, bytes, resume }
      if (closed !== undefined) answer([asked], closed)
      else if (entries.length > limits.appendEntries || bytes > limits.appendBytes) {
        const most = `an append holds at most ${limits.appendEntries} entries and ${limits.appendBytes} bytes`
        resume(Exit.fail(refusal("TooLarge", `${entries.length} entries with ${bytes} bytes: ${most}`)))
      } else {
        waiting.push(asked)
        if (!isBusy) queueMicrotask(next)
        isBusy = true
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

/** If etcd answers that it is full, looks whether it has written the batch nevertheless. */
const whenFull = (
  client: EtcdClient,
  keys: Keys,
  batch: string,
  write: Effect.Effect<TxnResponse, LogRefused | Unanswered>
): Effect.Effect<TxnResponse, LogRefused | Unanswered> =>
  Effect.catch(write, (error) => {
    if (error._tag === "LogRefused" || error.isFull !== true || error.isSent) return Effect.fail(error)
    return client.txn({ success: [exists(keys.batches + batch), get(keys.floor)] }).pipe(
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
const answer = (group: ReadonlyArray<Waiting>, exit: Outcome): void => {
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
