/** Runs the handlers of one activation, one attempt at a time, and takes what they return to the commit. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Scope from "effect/Scope"
import { Answered, isLater } from "../../../../actor/internal/Envelope.js"
import { lifted } from "../../../../actor/internal/generators.js"
import type { Tagged } from "../../../../actor/internal/types.js"
import { refusePromise } from "../../../../core/internal/promises.js"
import { type Annotate, annotating, type Gate, surrounded } from "../../../../fibers/Surroundings.js"
import { invariant, textOf, ViewWrites } from "../errors.js"
import { Continuations } from "../partition/Continuations.js"
import { done } from "../partition/Epoch.js"
import { numberAt } from "../rows/eventNumbers.js"
import * as records from "../rows/records.js"
import { Misuse } from "../runtime/Holds.js"
import { nameOf } from "../runtime/Waits.js"
import { trustedTypes } from "../schemas/ActorType.js"
import type { Code, Handlers } from "../types.js"
import { runOwned } from "./asyncContext.js"
import { commit, commitAtOnce, endHandling, load, open, type Stepper } from "./commit.js"
import type { Draft, Handled } from "./Draft.js"
import { type Blocker, CurrentOrigin, type Identity, jobKeyLifetimeMillis, Origin, StartedIn } from "./Origin.js"
import type { Recording } from "./Recording.js"
import { Resources } from "./Resources.js"
import { crashed, type Result, type Running, succeeded } from "./Result.js"
import { outsideOfLoops, Rounds } from "./Rounds.js"
import { selfOf, send } from "./self.js"
import { isAbandoned, TimedOut } from "./timeouts.js"
import { labelsOf, traced } from "./tracing.js"
import { ViewWaits } from "./ViewWaits.js"

export class Attempts {
  /** The draft of the handler that runs. `self` writes to it. */
  draft: Draft | undefined = undefined
  /** The Scopes of the handlers that have returned Effects. */
  resources: Resources | undefined = undefined
  private continuations: Continuations | undefined = undefined
  private annotate: Annotate | undefined = undefined
  private handlers: Handlers | undefined = undefined

  constructor(private readonly actor: Stepper & { readonly waiters: Blocker }, private readonly code: Code) {}

  /** Takes a step of the runtime, which has no handler. */
  pass(input: Handled): Result | Running {
    const { actor, actor: { memory: { row, state } } } = this
    const draft = open(actor, input)
    try {
      input.begin(draft)
      endHandling(actor, draft)
      if (input.state !== undefined || draft.isDeleted) draft.change = state.changeTo(input.state?.value, draft)
      else if (input.rewrites === "state") draft.change = state.converted(row.state)
    } catch (error) {
      return crashed(error)
    }
    return this.loadAndCommit(input, draft, done())
  }

  /** Calls the handler of a message. */
  begin(input: Handled, message: Tagged, recording: Recording | undefined): Result | Running {
    invariant(this.draft === undefined, "an actor has one step at a time")
    const { actor, actor: { memory: { state } }, code } = this
    const trace = actor.epoch.env.settings.tracing ? input.trace : undefined
    const draft = open(actor, input)
    let result: unknown
    draft.recording = recording
    try {
      this.handlers ??= typeof code.handlers === "function" ? code.handlers(selfOf(actor, this)) : code.handlers
      const handler = this.handlers[message._tag]
      if (typeof handler !== "function") throw new TypeError(`there is no handler for ${message._tag}`)
      input.begin(draft, message)
      this.draft = draft
      // the steps of a workflow's execution run no code of the application
      const needsOwner = typeof code.handlers === "function" &&
        actor.epoch.env.types.get(actor.type.name)?.pool === undefined
      if (needsOwner) draft.owner = {}
      if (trace !== undefined) result = this.traced(draft, trace, message, handler)
      else if (draft.owner === undefined) result = handler(state.value, message)
      else result = runOwned(draft.owner, () => handler(state.value, message))
      result = lifted(result)
    } catch (error) {
      return this.undo(crashed(error))
    }
    if (result instanceof Answered || !Effect.isEffect(result)) return this.finish(input, message._tag, result)
    const effect = this.provide(draft, result as Effect.Effect<unknown, unknown>)
    return { _tag: "Running", isHandler: true, effect, end: (exit) => this.end(input, message._tag, exit) }
  }

  private get gate(): Gate | undefined {
    return (this.continuations ??= new Continuations(this.actor.epoch.env, this.actor.type.name)).gate
  }

  private traced(draft: Draft, trace: records.Trace, message: Tagged, handler: NonNullable<Handlers[string]>): unknown {
    const { id, key, type } = this.actor
    return traced(trace, message._tag, { key, type: type.name, id }, (own) => {
      draft.trace = own
      const result = lifted(handler(draft.state.value, message))
      return Effect.isEffect(result) && !(result instanceof Answered) ? result : Effect.succeed(result)
    })
  }

  /** A call passes on what its caller needs. The retries of a stored message may outlast `keyLifetime`, as those of a job do. */
  private minKeyLifetimeOf({ actor, input }: Draft): number | undefined {
    if (input.call !== undefined) return input.call.body.key?.minLifetime
    return this.actor.services.features.some((one) => one.retriesForLong?.(actor, input))
      ? jobKeyLifetimeMillis
      : undefined
  }

  /** Gives the Effect of a handler its Scope, its log annotations, and the context from which its calls get their keys. */
  private provide(draft: Draft, handler: Effect.Effect<unknown, unknown>): Effect.Effect<unknown, unknown> {
    const { epoch, id, key, type, waiters } = this.actor
    const scope = (this.resources ??= new Resources(epoch.env.tasks, nameOf(type.name, id))).open()
    let identity: Identity | undefined
    const origin = draft.origin = new Origin(epoch, key, () => identity ??= draft.input.identity(), {
      scope,
      actor: waiters,
      input: draft.input,
      ticket: this.actor.memory.ticket,
      minKeyLifetime: this.minKeyLifetimeOf(draft),
      send: (to, id, message) => send(draft, to, id, message)
    })
    if (!trustedTypes.has(type.declared)) origin.rounds = new Rounds()
    if (draft.input.call?.body.isView === true) draft.waits = new ViewWaits()
    const watched = draft.waits?.watch(handler)
    return surrounded(origin.enter(watched ?? handler, draft.owner), {
      services: [[CurrentOrigin, origin], [StartedIn, origin], [Scope.Scope, scope], outsideOfLoops],
      observer: origin.rounds,
      annotate: this.annotate ??= annotating(labelsOf(type.name, id)),
      gate: this.gate
    })
  }

  /** Continues after the Effect of a handler. */
  private end(input: Handled, tag: string, exit: Exit.Exit<unknown, unknown>): Result | Running {
    const draft = this.draft!
    const origin = draft.origin!
    origin.isCutOff = isAbandoned(exit)
    if (origin.misuse !== undefined) return this.undo(crashed(origin.misuse))
    if (exit._tag === "Success") return this.finish(input, tag, exit.value)
    const { cause } = exit
    if (draft.excess !== undefined) return this.undo(crashed(draft.excess))
    // a concurrent operator adds the interruptions of its other fibers to a failure
    const failure = Cause.hasDies(cause) ? Option.none() : Cause.findErrorOption(cause)
    const crash = this.undo({ _tag: "Crashed", cause })
    if (Option.isNone(failure)) return crash
    if (failure.value instanceof TimedOut) return this.stallOf(draft) ?? crash
    let value: records.Value
    try {
      value = this.actor.type.write("failure", tag, failure.value)
    } catch {
      return crash // the request has not declared it
    }
    if (input.source !== "ask") {
      const detail =
        `the handler of ${tag} has failed with ${textOf(cause)}. No caller waits for this message, so nobody ` +
        "receives that failure. Catch it in the handler, or send the message with ask"
      return { _tag: "Unheard", detail }
    }
    // the failure is an answer, which a repetition of its key must get too. It has a new draft without the handler's effects
    const edit = (answer: Draft): void => {
      answer.origin = draft.origin
      answer.recording = draft.recording
      answer.change = this.actor.memory.state.fixed(answer.before.state)
      input.begin(answer)
      for (const part of draft.parts) part?.afterFailure?.(answer)
    }
    const result = commitAtOnce(this.actor, input, edit, records.outcome.encode({ _tag: "Failure", value }))
    return result === succeeded ? { _tag: "Failed" } : result
  }

  /** A timeout that a slow store has caused is no crash. Otherwise an outage of the store would make dead letters. */
  private stallOf({ input, parts }: Draft): Result | undefined {
    const { epoch, id, type } = this.actor
    if (input.isInterrupted || !parts.some((part) => part?.hasStalled?.())) return undefined
    const detail = `the store has not given ${nameOf(type.name, id)} its rows in time (stepTimeout)`
    epoch.env.tasks.warn("stalled", detail)
    return { _tag: "Refused", reason: "Overloaded", detail }
  }

  /** Continues with what a handler has returned. */
  private finish(input: Handled, tag: string, returned: unknown): Result | Running {
    const draft = this.draft!
    let outcome: Uint8Array
    this.close()
    try {
      endHandling(this.actor, draft)
      outcome = this.accept(draft, tag, returned)
    } catch (error) {
      return this.undo(crashed(error))
    }
    return this.loadAndCommit(input, draft, outcome)
  }

  /** Puts the returned state into the draft, and returns the encoded answer. Throws if either breaks its Schema. */
  private accept(draft: Draft, tag: string, returned: unknown): Uint8Array {
    const { actor: { memory: { row, state }, type } } = this
    const { call } = draft.input
    const isReply = returned instanceof Answered
    refusePromise(isReply ? returned.next : returned, "the handler")
    if (type.has("success", tag) && (!isReply || isLater(returned))) {
      throw new TypeError(`a request needs Actor.reply: the handler of ${tag} has returned no answer`)
    }
    if (isReply && call?.body.isView === true) {
      if (draft.hasEffects || !state.equals(returned.next)) {
        throw new ViewWrites(`${tag} is a view, so its handler may only read`)
      }
      const value = type.write("success", tag, returned.value)
      draft.change = state.fixed(row.state)
      const number = numberAt(row.eventOffsets, row.lastEvent)
      const looksOutside = draft.waits?.looksOutside === true || draft.origin?.readsOtherActors === true
      return records.outcome.encode({ _tag: "View", value, number, looksOutside })
    }
    // a tell with a key stores its answer, because an ask may repeat that key
    const isWanted = call === undefined ? draft.input.source === "ask" : call.body.isAsk || call.key !== undefined
    const outcome = isReply && isWanted && type.has("success", tag)
      ? records.outcome.encode({ _tag: "Success", value: type.write("success", tag, returned.value) })
      : done()
    const next = isReply ? returned.next : returned
    const isReadOnly = call?.body.isReadOnly === true
    if (isReadOnly && (draft.hasEffects || !state.equals(next))) {
      throw new Misuse({ message: "its call may only read" })
    }
    draft.change = isReadOnly ? state.fixed(row.state) : state.changeTo(next, draft)
    return outcome
  }

  private loadAndCommit(input: Handled, draft: Draft, outcome: Uint8Array): Result | Running {
    let read: Effect.Effect<void> | undefined
    try {
      read = load(this.actor, draft)
    } catch (error) {
      return this.drop(draft, crashed(error))
    }
    if (read === undefined) {
      const result = commit(this.actor, input, draft, outcome)
      return result === succeeded ? result : this.drop(draft, result)
    }
    const end: Running["end"] = (exit) =>
      exit._tag === "Success"
        ? this.loadAndCommit(input, draft, outcome)
        : this.drop(draft, { _tag: "Crashed", cause: exit.cause })
    return { _tag: "Running", isHandler: false, effect: surrounded(read, { gate: this.gate }), end }
  }

  /** A step without a handler has not touched the state, and its actor may have none that it can read. */
  private drop({ input }: Draft, result: Result): Result {
    return input.message === undefined ? result : this.undo(result)
  }

  /** Ends the handler's turn. Its fibers and promises can no longer use `self`, and their calls are those of outsiders. */
  private close(): void {
    if (this.draft?.origin !== undefined) {
      const { input, origin } = this.draft
      origin.isEnded = true
      if (origin.hasUsedKeys) input.usedKeys = { minLifetime: origin.hasOwnKeys ? 0 : origin.minKeyLifetime }
    }
    this.draft = undefined
  }

  /** Forgets what the handler has done, also what it has changed in the state in place. */
  private undo(result: Result): Result {
    this.close()
    this.actor.memory.state.restore()
    return result
  }

  /** Forgets the handlers and their variables, so that the next attempt makes them anew. */
  forgetHandlers(): void {
    this.handlers = undefined
  }

  /** Cuts the running handler off, because its activation ends. */
  stop(): void {
    if (this.draft?.origin !== undefined) this.draft.origin.isCutOff = true
    this.close()
  }
}
