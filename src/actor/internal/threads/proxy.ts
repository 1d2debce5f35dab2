/** The actor that stands for one on a worker thread. See `control.ts`. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as Causes from "../../../fibers/Causes.js"
import * as Microtask from "../../../fibers/Microtask.js"
import { tagOf } from "../../../network/codec/tree/Schemas.js"
import { ActorTerminated } from "../../ActorError.js"
import type { Address, Reason } from "../../DeathWatch.js"
import type { Cell } from "../Cell.js"
import { isRequest } from "../DeclaredFailures.js"
import { Ask, Delivery, isAsked, later, Note, streamMark } from "../Envelope.js"
import { forward } from "../forward.js"
import { answer, deadLetter, endAsk } from "../MailboxSlowPath.js"
import { textOf } from "../remote/addressCodec.js"
import { read } from "../streams.js"
import type { Behavior, Self, Tagged } from "../types.js"
import { askFromFiber } from "../waits.js"
import { Confirm, type Crash } from "./control.js"
import { errorOf, faultOf } from "./faults.js"
import { Thread } from "./Thread.js"

const changed: Tagged = { _tag: "synod/Changed" }

export const proxyOf = (
  module: string,
  behavior: Behavior<never, unknown, unknown>
): Behavior<unknown, never, never> => {
  const { definition: { messages }, name } = behavior
  const pass = (proxy: Proxy, message: Tagged) => proxy.pass(message)
  return {
    name,
    messages: behavior.messages,
    definition: {
      name,
      messages,
      initial: (self) => start(self, module, name),
      handlers: {
        ...Object.fromEntries(messages.map((Class) => [tagOf(Class), pass])),
        [changed._tag]: (proxy: Proxy) => Effect.as(proxy.confirm(), proxy)
      },
      stopping: (proxy: Proxy, reason) => Effect.sync(() => proxy.setReason(reason)),
      afterBatch: undefined
    }
  }
}

const start = (self: Self<never>, module: string, behavior: string): Effect.Effect<Proxy, never, Scope.Scope> =>
  Effect.gen(function*() {
    const cell = self.ref as Cell // the cell is the ref (see ActorRef.ts)
    const { instance } = cell
    const onChange = () => cell.note(new Note(() => cell.instance === instance ? changed : undefined))
    const thread = yield* Thread.start(cell, { module, behavior }, onChange)
    const proxy = new Proxy(self, cell, thread, yield* Microtask.awaitDeferred(thread.ready))
    yield* Effect.addFinalizer((exit) => Effect.sync(() => proxy.onEnd(exit)))
    return proxy
  })

const crashOf = (exit: Exit.Exit<unknown, unknown>): Reason | undefined =>
  exit._tag === "Failure" && !Cause.hasInterruptsOnly(exit.cause) ? { _tag: "Failed", cause: exit.cause } : undefined

class Proxy {
  private hasStopped = false
  /** The crash that has ended this instance. */
  private failure: Reason | undefined = undefined
  /** The ask whose handler runs. If the thread ends it, the asker waits until `Confirm` has shown the cause. */
  private current: { readonly ask: Ask; reason: Reason | undefined; isTakenBack?: true } | undefined = undefined

  constructor(
    private readonly self: Self<never>,
    private readonly cell: Cell,
    private readonly thread: Thread,
    private readonly actor: Cell
  ) {}

  /** Sends a message to the thread, and returns when its handler has returned. */
  pass(message: Tagged): Effect.Effect<unknown> {
    const { current: entry } = this.cell
    if (!isRequest(message) && !isAsked(entry)) {
      return Effect.as(Effect.andThen(this.actor.offer(message) ?? Effect.void, this.confirm()), this)
    }
    if (isAsked(entry) && entry.isWanted()) this.current = { ask: entry, reason: undefined }
    const { current } = this
    forward(this.cell, this.actor, message, (ask, exit) => current?.isTakenBack ?? this.onOutcome(ask, exit))
    return Effect.as(Effect.onExit(this.confirm(), (exit) => Effect.sync(() => this.conclude(exit))), later(this))
  }

  private conclude(exit: Exit.Exit<unknown, unknown>): void {
    const { current } = this
    this.current = undefined
    if (current?.reason === undefined || !current.ask.isWanted()) return
    const crash = crashOf(exit)
    if (crash !== undefined) deadLetter(this.cell, current.ask, "poison")
    endAsk(current.ask, crash ?? current.reason)
  }

  /** Called before the thread is closed. After a crash, the answers that the actor still owes fail with the cause. */
  onEnd(exit: Exit.Exit<unknown, unknown>): void {
    this.failure = crashOf(exit)
  }

  /** Waits until the actor on the thread has handled its messages. Crashes or stops if that actor did. */
  confirm(): Effect.Effect<void> {
    const { thread } = this
    if (this.hasStopped) return Effect.void
    thread.isBusy = true
    return Effect.matchEffect(askFromFiber(this.actor, new Confirm(), Number.POSITIVE_INFINITY), {
      onSuccess: (wantsStop) =>
        Effect.sync(() => {
          thread.isBusy = false
          if (wantsStop === true) this.self.stop()
        }),
      onFailure: (error) => {
        thread.isBusy = false
        if (!(error instanceof ActorTerminated)) return this.crash(error as Crash) // the declared failure
        if (error.reason._tag === "NodeLost") return Effect.flatMap(thread.ended.await, () => this.die(thread.error))
        if (error.reason._tag === "Failed") return this.die(Cause.squash(error.reason.cause))
        this.hasStopped = true
        return Effect.sync(() => this.self.stop())
      }
    })
  }

  setReason(reason: Reason): void {
    this.thread.why = reason._tag === "Failed" ? faultOf(reason.cause, this.thread.classes) : "stop"
  }

  private crash({ fault, isEarlier, tag }: Crash): Effect.Effect<never> {
    const { cell } = this
    const { current } = cell
    if (isEarlier && current !== undefined) {
      this.takeBack(current)
      if (tag !== undefined) deadLetter(cell, { _tag: tag }, "poison")
    } else if (tag !== undefined && tag !== (current instanceof Ask ? current.message : current)?._tag) {
      // the message of the proxy was handled, and is no dead letter
      cell.current = undefined
      if (current instanceof Delivery) current.handled()
      deadLetter(cell, { _tag: tag }, "poison")
    }
    return Effect.die(errorOf(fault, this.thread.classes))
  }

  /** Puts the current message back in front of the mailbox, because its handler has not begun. */
  private takeBack(entry: Tagged): void {
    if (this.current !== undefined) this.current.isTakenBack = true
    if (entry instanceof Ask) {
      entry.isForwarded = false
      entry.mayHaveRun = false
    }
    if (entry instanceof Delivery) entry.isStarted = false
    this.cell.current = undefined
    this.cell.mailbox.unshift(entry)
  }

  /** Crashes after the state was lost. So the actor cannot resume, and terminates instead. */
  private die(error: unknown): Effect.Effect<never> {
    const cause = Cause.die(error)
    if (this.cell.options.supervision.decide(cause) === "resume") {
      this.cell.halt = true
      this.self.stop()
    }
    return Effect.failCause(cause)
  }

  /** On its thread, the actor has the address of the proxy. */
  private isOwn(address: Address): boolean {
    return address.node === this.actor.address.node || textOf(address) === textOf(this.cell.address)
  }

  /** Ends an ask as if the proxy had handled it. A stream passes through the proxy, which other nodes can reach. */
  private readonly onOutcome = (ask: Ask, exit: Exit.Exit<unknown, unknown>): void => {
    if (exit._tag === "Success" && streamMark in ask.message) {
      const stream = Stream.mapError(read(this.cell, ask.message, exit.value as Cell), this.endOfStream)
      return answer(this.cell, ask, Exit.succeed(stream))
    }
    const error = exit._tag === "Failure" ? Causes.onlyError(exit.cause) : undefined
    if (!(error instanceof ActorTerminated) || !this.isOwn(error.address)) return void ask.end(exit)
    ask.mayHaveRun = error.mayHaveRun // the handler of the proxy does not count
    const reason = this.failure ?? (error.reason._tag === "NodeLost" ? this.death : error.reason)
    if (this.current?.ask === ask) this.current.reason = reason
    else endAsk(ask, reason)
  }

  /** The death of the thread is a crash of the actor, which stops its streams. No node is lost. */
  private readonly endOfStream = (error: unknown): unknown =>
    error instanceof ActorTerminated && this.isOwn(error.address) && error.reason._tag === "NodeLost"
      ? new ActorTerminated({ address: error.address, reason: { _tag: "Stopped" } })
      : error

  private get death(): Reason {
    const { error } = this.thread
    return error === undefined ? { _tag: "Stopped" } : { _tag: "Failed", cause: Cause.die(error) }
  }
}
