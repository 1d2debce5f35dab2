/**
 * Answers that are streams. They need only asks and a watch, so they work alike on one node and between nodes:
 *
 * ```
 * reader -> the request          the actor starts a child, the source, and answers with its ref
 *        -> Pull(n)              confirms the batches before n; repeated after each timeout
 *        <- batch n              the source keeps it until it is confirmed, so a lost answer loses no element
 * ```
 *
 * The reader has an actor without messages, which the source watches. So the source ends when the reader leaves or its
 * node is lost. The reader also watches a source on another node: a later Pull only shows that the source is gone, and
 * not whether its actor or the session ended first.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as Microtask from "../../fibers/Microtask.js"
import * as Codec from "../../network/Codec.js"
import { untyped } from "../../network/codec/tree/Schemas.js"
import { sleep } from "../../time/Durations.js"
import { ActorTerminated, AskTimeout } from "../ActorError.js"
import type { Reason, Terminated } from "../DeathWatch.js"
import { makeClass } from "../declare/internal/messageClass.js"
import * as Mailbox from "../Mailbox.js"
import { behaviorOf } from "./behavior.js"
import type { Cell, OpenStream } from "./Cell.js"
import { later, streamMark } from "./Envelope.js"
import { fork } from "./fiber.js"
import { stop } from "./Lifecycle.js"
import { asBegun, endAsk } from "./MailboxSlowPath.js"
import { RefFromSelf } from "./remote/refSchema.js"
import { RemoteRef } from "./remote/RemoteRef.js"
import { Ring } from "./Ring.js"
import type { ActorRef, Self, Tagged } from "./types.js"
import { askFromFiber } from "./waits.js"

/** The number of unsent elements at which a stream pauses. */
const maxAhead = 64
const maxBatchLength = 4_096
/** The size in bytes after which a batch for another node is complete. */
const maxBatchBytes = 128 * 1_024
/** How long a reader waits before it repeats a Pull, in milliseconds. */
const pullMillis = 5_000
/** How often a reader checks whether the connection to its source has returned, in milliseconds. */
const interruptedMillis = 50
/** How long a source waits for its first Pull, in milliseconds. Its ref may have been lost on the way. */
const unreadMillis = 60_000

interface Pull extends Tagged {
  readonly reader: ActorRef<never>
  readonly batch: number
}

interface Batch {
  readonly elements: ReadonlyArray<unknown>
  readonly isLast: boolean
}

/** What belongs to the class of a request. */
interface Protocol {
  readonly Pull: new(fields: Omit<Pull, "_tag">) => Pull
  readonly sizeOf: (element: unknown) => number
}

const protocolMark = Symbol.for("synod/stream protocol")
const leave: Tagged = { _tag: "synod/Leave" }

/** Creates the class of a request whose answer is a stream of `element`. */
export const makeStreamClass = (
  tag: string,
  fields: Schema.Struct.Fields,
  element: Schema.Top,
  failure: Schema.Top
): unknown => {
  const success = Schema.Struct({ elements: Schema.Array(element), isLast: Schema.Boolean })
  const Pull = makeClass("synod/Pull", { reader: RefFromSelf, batch: Schema.Int }, { success, failure })
  let codec: Codec.Codec<unknown> | undefined
  const sizeOf = (value: unknown): number => {
    try {
      return Codec.encodeSync(codec ??= Codec.fromSchema(untyped(element)), value).length
    } catch {
      return maxBatchBytes // the answer fails in the same way, and reports it
    }
  }
  const protocol: Protocol = { Pull: Pull as Protocol["Pull"], sizeOf } // `makeClass` gave it these fields
  const open: OpenStream = (cell, ask, stream) => {
    const source = cell.system.spawn(cell, sourceOf(protocol, stream), {
      mailbox: Mailbox.unbounded,
      drain: "dead-letter"
    })
    fork(
      cell.inherited,
      Effect.match(source, {
        onSuccess: (ref) => ask.end(Exit.succeed(ref)),
        onFailure: () => endAsk(ask, { _tag: "Stopped" })
      })
    )
  }
  const Class = makeClass(tag, fields, { success: RefFromSelf, failure }) as { readonly prototype: object }
  Object.defineProperties(Class.prototype, { [streamMark]: { value: open }, [protocolMark]: { value: protocol } })
  return Class
}

const sourceOf = (protocol: Protocol, stream: Stream.Stream<unknown, unknown>) =>
  behaviorOf("stream", {
    messages: [protocol.Pull],
    initial: (self) => new Source(self as unknown as Self<Tagged>, protocol, stream), // it handles Pull and `leave`
    handlers: {
      "synod/Pull": (source: Source, pull: Pull) => Effect.as(source.onPull(pull), later(source)),
      "synod/Leave": (source: Source) => source.stop()
    }
  })

class Source {
  private readonly unsent = new Ring<{ readonly element: unknown }>()
  private readonly hasRoom = new Microtask.Latch()
  private end: Exit.Exit<void, unknown> | undefined = undefined
  /** The last Pull, and its answer when there is one. */
  private pull: Pull | undefined = undefined
  private answer: Exit.Exit<Batch, unknown> | undefined = undefined

  constructor(
    private readonly self: Self<Tagged>,
    private readonly protocol: Protocol,
    private readonly stream: Stream.Stream<unknown, unknown>
  ) {
    self.timers.once("unread", unreadMillis, leave)
  }

  onPull(pull: Pull) {
    const { pull: before, self } = this
    if (before !== undefined && pull.batch < before.batch) return Effect.void
    if (before?.batch !== pull.batch) this.answer = undefined
    this.pull = pull
    if (this.answer === undefined) this.serve()
    else this.reply(pull, this.answer)
    if (before !== undefined) return Effect.void
    self.timers.cancel("unread")
    self.watch(pull.reader, () => leave)
    return Microtask.forkScoped(Effect.map(Effect.exit(Stream.runForEachArray(this.stream, this.add)), (end) => {
      if (!isAccepting(self.ref)) return // the stop of the source interrupted the stream
      this.end = end
      this.serve()
    }))
  }

  stop(): Source {
    this.self.stop()
    return this
  }

  private readonly add = (elements: ReadonlyArray<unknown>): Effect.Effect<void> =>
    Effect.suspend(() => {
      for (const element of elements) this.unsent.push({ element })
      if (this.unsent.length >= maxAhead) this.hasRoom.closeUnsafe()
      else this.hasRoom.openUnsafe()
      this.serve()
      return this.hasRoom.await
    })

  /** Answers the last Pull, if it is open and there is something to say. */
  private serve(): void {
    const { end, pull, unsent } = this
    if (pull === undefined || this.answer !== undefined || (unsent.length === 0 && end === undefined)) return
    const isRemote = pull.reader.address.node !== this.self.ref.address.node
    const elements: Array<unknown> = []
    for (let bytes = 0; unsent.length > 0 && elements.length < maxBatchLength;) {
      if (isRemote) bytes += this.protocol.sizeOf(unsent.peek()!.element)
      if (bytes > maxBatchBytes && elements.length > 0) break
      elements.push(unsent.shift()!.element)
    }
    if (unsent.length < maxAhead) this.hasRoom.openUnsafe()
    this.answer = elements.length === 0 && end?._tag === "Failure"
      ? Exit.failCause(end.cause)
      : Exit.succeed({ elements, isLast: unsent.length === 0 && end?._tag === "Success" })
    this.reply(pull, this.answer)
  }

  private reply(pull: Pull, answer: Exit.Exit<Batch, unknown>): void {
    this.self.reply(pull as never, answer as never) // the type of a Pull does not name its answer
  }
}

// the cell is the ref (see ActorRef.ts)
const isAccepting = (ref: ActorRef<never>): boolean => (ref as unknown as Cell).accepting

const reader = behaviorOf("reader", {})

/** Returns the elements of `source`, with which `actor` has answered `request`. */
export const read = (actor: Cell, request: Tagged, source: Cell): Stream.Stream<unknown, unknown> => {
  const { Pull } = Reflect.get(request, protocolMark) as Protocol // `makeStreamClass` defined it
  const { address, system } = actor
  const start = Effect.mapError(
    system.spawn(undefined, reader),
    () => new ActorTerminated({ address, reason: { _tag: "Stopped" } })
  )
  let ended: Reason | undefined
  const watcher = ({ reason }: Terminated): void => void (ended = reason)
  const watch = Effect.sync(() => source instanceof RemoteRef && source.watchers.add(watcher))
  const unwatch = Effect.sync(() => ended === undefined && source.watchers?.delete(watcher))
  const errorOf = (reason: Reason) =>
    new ActorTerminated({ address, reason: reason._tag === "NotFound" ? { _tag: "Stopped" } : reason })
  const pull = (reader: ActorRef<never>, batch: number): Effect.Effect<Batch, unknown> =>
    Effect.suspend(() => {
      if (ended !== undefined) return Effect.fail(errorOf(ended))
      return source instanceof RemoteRef && source.isInterrupted
        ? Effect.andThen(sleep(interruptedMillis), pull(reader, batch))
        : askForBatch(reader, batch)
    })
  const askForBatch = (reader: ActorRef<never>, batch: number): Effect.Effect<Batch, unknown> =>
    askFromFiber(source, new Pull({ reader, batch }), pullMillis).pipe(
      Effect.catchIf((error) => error instanceof AskTimeout && isSource(error), () => pull(reader, batch)),
      Effect.mapError((error) =>
        error instanceof ActorTerminated && isSource(error) ? errorOf(ended ?? error.reason) : asBegun(error)
      )
    ) as Effect.Effect<Batch, unknown> // the answer of a Pull
  const isSource = (error: AskTimeout | ActorTerminated) => error.address.incarnation === source.address.incarnation
  const started = Effect.acquireRelease(
    Effect.tap(start, watch),
    (ref) => Effect.map(unwatch, () => stop(ref as Cell, 0))
  )
  const page = (ref: ActorRef<never>) => (batch: number) =>
    Effect.map(
      pull(ref, batch),
      ({ elements, isLast }) => [elements, isLast ? Option.none() : Option.some(batch + 1)] as const
    )
  return Stream.unwrap(Effect.map(started, (ref) => Stream.paginate(0, page(ref))))
}
