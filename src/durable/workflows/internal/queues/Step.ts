/** One step of a queue's actor. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { safe, safeLines } from "../../../../core/internal/safeText.js"
import * as ObservedLog from "../../../../fibers/ObservedLog.js"
import { briefOf } from "../../../actors/internal/errors.js"
import { generationPrefix, hashed } from "../../../actors/internal/rows/rowKeys.js"
import { sortKeyOf } from "../../../actors/internal/rows/sortKeys.js"
import { addDeadLetter } from "../../../actors/internal/step/deadLetters.js"
import { draftOf } from "../../../actors/internal/step/self.js"
import { queuePrefix } from "../execution/data.js"
import { Execution, ItemTroubled, Signal } from "../execution/declaration.js"
import { defectExit } from "../exits.js"
import { otherPayloadOf } from "../payloads.js"
import {
  Due,
  type Ending,
  type Item,
  type Offer,
  type Renew,
  type RetryItem,
  type Self,
  type State,
  type Take,
  type Withdraw
} from "./declaration.js"
import { GivenUp, reviewPrefix } from "./GivenUp.js"
import type { ReadAhead } from "./ReadAhead.js"
import type { Settings } from "./settings.js"
import { cleared, enqueueSuspect, fillTrial, isSuspect, maxLosses, renewed, withLoss } from "./Suspects.js"

type Addition = Pick<Offer, "delay" | "digest" | "element" | "id" | "key" | "reopens" | "waiter">

const hasEnded = ({ status }: Item): boolean => status === "done" || status === "failed"

const answerToRepetition = (first: string | undefined, digest: string | undefined): true | string =>
  first === undefined || digest === undefined || first === digest ? true : first

/** The item of an execution that holds on defects is not given up for one, and waits at most this long for its next attempt. */
const maxHeldMillis = 60_000

/** A queue checks at most this often whether the dead letter of an item has been discarded. */
const minReviewMillis = 60_000

/** The reminder that wakes the workers when a paused store is resumed, because none fires until then. No item has this key. */
const resumeKey = "resume"

export class Step {
  /** The positions of the items that this step has added to the ready ones, and has removed from them. */
  readonly added: Array<number> = []
  readonly removed: Array<number> = []
  readonly givenUp: GivenUp

  constructor(
    private readonly self: Self,
    public state: State,
    private readonly settings: Settings,
    private readonly ahead: ReadAhead | undefined
  ) {
    this.givenUp = new GivenUp(self, this)
  }

  offer(offer: Offer): Effect.Effect<boolean | string> {
    if (draftOf(this.self).input.source === "send") return this.offerOfStep(offer)
    if (offer.key !== "") return this.offerWithId(offer)
    const id = draftOf(this.self).actor.epoch.env.unique()
    return Effect.map(this.offerWithId({ ...offer, id, key: hashed(id) }), (isStored) => isStored && id)
  }

  /** Nobody gets the answer to the offer of a handler. So it may exceed `maxItems`, and a refused one becomes a dead letter. */
  private offerOfStep(offer: Offer): Effect.Effect<boolean | string> {
    return Effect.tap(this.offerWithId(offer, Infinity), (answer) =>
      Effect.sync(() => {
        const subject = `the item ${JSON.stringify(offer.id)} of the queue ${JSON.stringify(this.self.id)}`
        if (answer !== true) {
          addDeadLetter(this.self, offer, `an offer was refused, because ${otherPayloadOf(subject, "id")}`)
        }
      }))
  }

  private offerWithId(offer: Addition, maxItems = this.settings.maxItems): Effect.Effect<boolean | string> {
    const { digest, key, reopens } = offer
    return Effect.gen({ self: this }, function*() {
      const known = yield* this.load(key, true)
      if (known !== undefined && !(reopens && hasEnded(known))) return answerToRepetition(known.digest, digest)
      const mark = digest === undefined || reopens ? Option.none() : yield* this.self.collections.marks.get(key)
      if (Option.isSome(mark)) return answerToRepetition(mark.value, digest)
      if (this.state.unfinished >= maxItems) return false
      if (known !== undefined) yield* this.reopen(key)
      yield* this.add(offer, this.next())
      return true
    })
  }

  /**
   * Gives an item all its attempts again. It keeps its position, by which the SQL inbox recognizes what it has done already. Nobody
   * would hear a refusal, so it may exceed `maxItems`.
   */
  retry({ element, id, key }: RetryItem): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      const known = yield* this.load(key, true)
      if (known !== undefined && known.status !== "failed") return
      yield* this.reopen(key)
      yield* this.add(
        { delay: 0, digest: known?.digest, element, id, key, waiter: null },
        known?.position ?? this.next(),
        known
      )
    })
  }

  /** Ends the retention of an item that has ended. */
  private reopen(key: string): Effect.Effect<void> {
    this.self.cancel(key)
    return this.givenUp.remove(key)
  }

  private add(offer: Omit<Addition, "reopens">, position: number, earlier?: Item): Effect.Effect<void> {
    const { delay, digest, element, id, key, waiter } = offer
    const item: Item = {
      id,
      status: "delayed",
      position,
      lease: 0,
      attempts: 0,
      maxAttempts: earlier?.maxAttempts ?? 0,
      waiter,
      digest,
      namesCalls: earlier?.namesCalls
    }
    this.self.collections.elements.set(key, element)
    this.state = { ...this.state, unfinished: this.state.unfinished + 1 }
    return delay > 0 ? Effect.sync(() => this.keep(key, item, delay)) : this.makeReady(key, item)
  }

  take({ maxAttempts }: Pick<Take, "maxAttempts">) {
    return Effect.gen({ self: this }, function*() {
      const { self: { collections: { elements, items, ready } }, state: { event } } = this
      if (draftOf(this.self).actor.epoch.pauses.holdsAll) {
        this.self.remind(resumeKey, { after: 0 }, new Due({ key: resumeKey }))
        return { taken: null, event }
      }
      const [first] = (yield* ready.size) === 0 ? [] : yield* ready.range({ limit: 1 })
      if (first === undefined) return { taken: null, event }
      const [, key] = first
      const firstKeys = (limit: number) => Effect.map(ready.range({ limit }), (rows) => rows.map(([, one]) => one))
      if (this.ahead !== undefined) yield* this.ahead.forTake(key, firstKeys)
      const item = Option.getOrThrow(yield* items.get(key))
      const [lease, attempt] = [this.next(), item.attempts + 1]
      // each take has stored the `maxAttempts` of its worker
      const namesCalls = item.namesCalls ?? item.maxAttempts === 0
      this.lease(key, { ...item, lease, attempts: attempt, maxAttempts, renewals: undefined, namesCalls })
      return {
        taken: {
          key,
          lease,
          id: item.id,
          attempt,
          waiter: item.waiter,
          position: item.position,
          row: this.rowOf(key),
          isFormer: !namesCalls,
          element: Option.getOrThrow(yield* elements.get(key))
        },
        event
      }
    })
  }

  /** A lease that has ended during an outage goes on, unless another worker has taken the item. */
  renew({ isFailing, key, lease, trouble }: Renew): Effect.Effect<"held" | "withdrawn" | "lost"> {
    return this.change(key, (item) => {
      if (item?.lease !== lease) return Effect.succeed("lost")
      this.lease(key, renewed(item))
      if (trouble !== undefined) this.report(item, trouble, isFailing)
      return Effect.succeed(item.isWithdrawn === true ? "withdrawn" : "held")
    })
  }

  settle({ cause, delay, key, lease, outcome }: Ending): Effect.Effect<void> {
    return this.change(key, (item) => {
      // a success counts also after its lease, but not for a later item with the same id
      const isValid = item !== undefined && !hasEnded(item) &&
        (outcome === "success" ? lease > item.position : lease === item.lease)
      if (!isValid) return Effect.void
      this.leaveReady(item)
      if (outcome === "success") return Effect.sync(() => this.end(key, item, "done"))
      if (item.isWithdrawn === true) return this.drop(key, item)
      if (outcome === "interruption") {
        const returned = { ...item, lease: 0, attempts: item.attempts - 1 }
        if (delay > 0) return Effect.sync(() => this.keep(key, { ...returned, status: "delayed" }, delay))
        this.self.cancel(key)
        return this.makeReady(key, returned)
      }
      const failed = cleared(item)
      if (outcome === "former calls") return this.giveUp(key, { ...item, namesCalls: true }, cause)
      if (item.waiter?.isHeld === true) return this.hold(key, failed, cause, Math.min(delay, maxHeldMillis))
      return item.attempts >= item.maxAttempts || delay === Infinity
        ? this.giveUp(key, item, cause)
        : Effect.sync(() => this.keep(key, { ...failed, status: "delayed", lease: 0 }, delay))
    })
  }

  due({ key }: Due): Effect.Effect<void> {
    if (key === resumeKey) return Effect.sync(() => this.wakeWorkers())
    if (key.startsWith(reviewPrefix)) return this.givenUp.review(key.slice(reviewPrefix.length))
    return this.change(key, (item) => {
      if (item === undefined) return Effect.void
      if (hasEnded(item)) return this.expire(key, item)
      if (item.status !== "leased") return this.resume(key, item)
      return item.isWithdrawn === true ? this.drop(key, item) : this.lose(key, withLoss(item))
    })
  }

  withdraw({ id, key }: Withdraw): Effect.Effect<boolean> {
    return this.change(key, (item) =>
      Effect.gen({ self: this }, function*() {
        if (item === undefined) {
          const done: Item = { id, status: "done", position: 0, lease: 0, attempts: 0, maxAttempts: 0, waiter: null }
          this.keep(key, done, this.settings.retention)
        } else if (item.status === "leased") {
          if (item.isWithdrawn !== true) this.self.collections.items.set(key, { ...item, isWithdrawn: true })
        } else if (!hasEnded(item)) {
          this.leaveReady(item)
          yield* this.drop(key, item)
        }
        return item?.status === "leased"
      }))
  }

  /** Ends the retention of an item. One that was given up stays for as long as its dead letter. */
  private expire(key: string, item: Item): Effect.Effect<void> {
    const { self: { collections: { items, marks } }, settings } = this
    return Effect.gen({ self: this }, function*() {
      if (item.status === "failed") {
        if (yield* this.givenUp.awaitsOperator(key)) {
          return this.keep(key, item, Math.max(settings.retention, minReviewMillis))
        }
        yield* this.givenUp.remove(key)
      }
      items.remove(key)
      if (settings.keepsIds && item.digest !== undefined) marks.set(key, item.digest)
    })
  }

  /** Returns the key of the row of an item. A model has other rows than its replay. */
  private rowOf(key: string): string | undefined {
    const { actor: { epoch: { env } }, before: { collections } } = draftOf(this.self)
    const head = env.tasks.mode.outside(collections)?.find(({ name }) => name === "items")
    return head && generationPrefix(head.generation) + sortKeyOf(key, "the key of an item")
  }

  /** A change of a suspect may free a place on trial, and a new suspect asks for one. */
  private change<A>(key: string, apply: (item: Item | undefined) => Effect.Effect<A>): Effect.Effect<A> {
    return Effect.flatMap(this.load(key, false), (before) => {
      if (before?.losses === undefined) return apply(before)
      return Effect.gen({ self: this }, function*() {
        const result = yield* apply(before)
        const after = (yield* this.find(key)) ?? before
        const keepsRunning = after.status === "leased" && after.losses === before.losses
        if (!keepsRunning && (isSuspect(before) || isSuspect(after))) yield* this.admitSuspects()
        return result
      })
    })
  }

  private admitSuspects(): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      for (const [key, item] of yield* fillTrial(this.self.collections)) {
        this.self.cancel(key) // a stored suspect may have a reminder
        yield* this.makeReady(key, item)
      }
    })
  }

  /** Another item may have killed the worker, so `maxAttempts` ends an item here only if it forbids any repetition. */
  private lose(key: string, item: Item): Effect.Effect<void> {
    const { attempts, losses = 0, maxAttempts, waiter } = item
    if (losses >= maxLosses) {
      return this.giveUp(key, item, `its worker was lost ${losses} times in a row, so it probably kills its process`)
    }
    if (maxAttempts <= 1) {
      const cause = "its worker was lost"
      return waiter?.isHeld === true ? this.hold(key, item, cause, maxHeldMillis) : this.giveUp(key, item, cause)
    }

    if (isSuspect(item)) this.report(item, `has lost its worker ${losses} times in a row, and is tried again`, true)
    return Effect.andThen(
      ObservedLog.warning(`durable actors: ${this.nameWithOwnerOf(item)} has lost its worker in attempt ${attempts}`),
      this.resume(key, item)
    )
  }

  /** A suspect waits for its turn. */
  private resume(key: string, item: Item): Effect.Effect<void> {
    if (!isSuspect(item)) return this.makeReady(key, item)
    return Effect.sync(() => {
      this.self.collections.items.set(key, { ...item, status: "delayed" })
      enqueueSuspect(this.self.collections, key, item)
    })
  }

  private drop(key: string, item: Item): Effect.Effect<void> {
    this.end(key, item, "done")
    return item.attempts === 0 ? Effect.void : ObservedLog.warning(
      `durable actors: the execution ${safe(String(item.waiter?.execution))} has withdrawn ${
        this.nameOf(item)
      } after attempt ${item.attempts}. ` +
        "That step is not compensated. Check whether an attempt has had its effect"
    )
  }

  private hold(key: string, item: Item, cause: string, delay: number): Effect.Effect<void> {
    return Effect.sync(() => {
      this.report(item, `has failed in attempt ${item.attempts}, and is tried again: ${briefOf(cause)}`, true)
      this.keep(key, { ...item, status: "delayed", lease: 0 }, delay)
    })
  }

  private report({ waiter }: Item, trouble: string, isFailing: boolean): void {
    if (waiter === null) return
    const text = `its item of the queue ${JSON.stringify(this.self.id.slice(queuePrefix.length))} ${trouble}`
    this.self.send(Execution, waiter.execution, new ItemTroubled({ name: waiter.deferred, text, isFailing }))
  }

  /** Finds the item that a message names. */
  private load(key: string, isOffer: boolean): Effect.Effect<Item | undefined> {
    return Effect.andThen(this.ahead?.forMessage(key, isOffer) ?? Effect.void, this.find(key))
  }

  private find(key: string): Effect.Effect<Item | undefined> {
    return Effect.map(this.self.collections.items.get(key), Option.getOrUndefined)
  }

  private nameOf({ id }: Item): string {
    return safe(`the item ${JSON.stringify(id)} of the queue ${JSON.stringify(this.self.id)}`)
  }

  private nameWithOwnerOf(item: Item): string {
    return this.nameOf(item) + (item.waiter === null ? "" : ` for the execution ${safe(item.waiter.execution)}`)
  }

  private next(): number {
    this.state = { ...this.state, counter: this.state.counter + 1 }
    return this.state.counter
  }

  /** Stores an item whose status lasts for this time. */
  private keep(key: string, item: Item, millis: number): void {
    this.self.collections.items.set(key, item)
    this.self.remind(key, { after: millis }, new Due({ key }))
  }

  private lease(key: string, item: Item): void {
    this.leaveReady(item)
    this.keep(key, { ...item, status: "leased" }, this.settings.lease)
  }

  /** A worker waits only after it has found no item, so only the first one needs an event. */
  private makeReady(key: string, item: Item): Effect.Effect<void> {
    const { items, ready } = this.self.collections
    return Effect.map(ready.size, (size) => {
      items.set(key, { ...item, status: "ready" })
      ready.set(item.position, key)
      this.added.push(item.position)
      if (size === 0) this.wakeWorkers()
    })
  }

  private wakeWorkers(): void {
    this.state = { ...this.state, event: this.self.publish("ready") }
  }

  private leaveReady({ position, status }: Item): void {
    if (status !== "ready") return
    this.self.collections.ready.remove(position)
    if (this.added.includes(position)) this.added.splice(this.added.indexOf(position), 1)
    else this.removed.push(position)
  }

  private end(key: string, item: Item, status: "done" | "failed"): void {
    this.self.collections.elements.remove(key)
    this.state = { ...this.state, unfinished: this.state.unfinished - 1 }
    this.keep(key, { ...item, status, lease: 0, waiter: null }, this.settings.retention)
  }

  private giveUp(key: string, item: Item, cause: string): Effect.Effect<void> {
    const { self, self: { collections: { elements } } } = this
    const { attempts, id, waiter } = item
    const outcome = `was given up in attempt ${attempts}: ${cause}`
    const text = `${this.nameOf(item)} ${outcome}`
    return Effect.flatMap(elements.get(key), (element) => {
      this.givenUp.add(key, { id, element: Option.getOrThrow(element), cause }, waiter === null)
      this.end(key, item, "failed")
      if (waiter !== null) {
        self.send(Execution, waiter.execution, new Signal({ name: waiter.deferred, exit: defectExit(text) }))
      }
      return ObservedLog.error(`durable actors: ${this.nameWithOwnerOf(item)} ${safeLines(outcome)}`)
    })
  }
}
