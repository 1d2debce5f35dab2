/** What has arrived for one subscription, and its reader has not taken yet. A slow reader so delays no other one. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as Microtask from "../../../../fibers/Microtask.js"
import { type Payload, type Reply, reply } from "../rpc/group.js"
import type { Setback } from "./setbacks.js"

export type Update = Extract<Reply, { readonly _tag: "View" | "Events" }>

export type PresenceUpdate = Extract<Reply, { readonly _tag: "Entries" | "Own" }>

export type Subscription = Payload<"Events"> | Payload<"Watch">

export const isReply = Schema.is(reply)

export class Inbox<U extends Update | PresenceUpdate = Update> {
  /** The length of the frames that have arrived since the reader's last turn. */
  length = 0
  /** The reader gets it after all updates. */
  setback: Setback | undefined
  #updates: Array<Update | PresenceUpdate> = []
  readonly #hasNews = new Microtask.Latch()

  /** `request` follows the events that arrive, so that it can continue the subscription on another connection. */
  constructor(public request: Subscription) {}

  /** Takes the values of a chunk. Throws unless they are those of a stream. */
  push(values: ReadonlyArray<unknown>, length: number): void {
    this.length += length
    for (const value of values) {
      if (!isReply(value) || value._tag === "Welcome" || value._tag === "Answer") throw new TypeError("no update")
      if (value._tag === "View") this.#updates = [value]
      else if (value._tag === "Entries" || value._tag === "Own") this.#updates.push(value)
      else if (value._tag !== "Events") this.fail(value)
      else {
        this.#updates.push(value)
        if (!("tag" in this.request)) this.request = { ...this.request, after: value.after + value.events.length }
      }
    }
    this.#hasNews.openUnsafe()
  }

  fail(setback: Setback): void {
    this.setback ??= setback
    this.#hasNews.openUnsafe()
  }

  /** `onTaken` gets the length of what the reader has taken. */
  stream(onStart: () => void, onTaken: (length: number) => void, onEnd: () => void): Stream.Stream<U, Setback> {
    const take = this.#hasNews.whenOpen(Effect.suspend(() => {
      const { length, setback } = this
      if (setback === undefined) {
        this.#hasNews.closeUnsafe()
        this.length = 0
        onTaken(length)
      } else if (this.#updates.length === 0) return Effect.fail(setback)
      return Effect.succeed(this.#updates.splice(0) as Array<U>) // each kind of request has its own updates
    }))
    return Stream.unwrap(Effect.as(
      Effect.acquireRelease(Effect.sync(onStart), () => Effect.sync(onEnd)),
      Stream.flattenIterable(Stream.fromEffectRepeat(take))
    ))
  }
}
