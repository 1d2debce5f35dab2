/** Calls to one actor that share an HTTP request. With a round trip for each, a queue could grow faster than it empties. */
import * as Effect from "effect/Effect"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as Durations from "../../../../time/Durations.js"
import type { Payload } from "../rpc/group.js"
import { ticksToUpload } from "./Dialer.js"
import { type Exchange, framesIn, maxStillTicks } from "./http.js"
import { isReply } from "./Inbox.js"
import { lost, type Setback } from "./setbacks.js"
import { bytesOf } from "./values.js"

/** A larger upload could not be told from a dead connection within the default timeout. */
const maxListBytes = 16_384

export class Batch {
  /** The frame that is arriving. */
  line = ""
  /** The number of ticks for which the last progress makes up, and when that was. */
  patience = { ticks: 0, at: 0 }
  #bytes = 0
  #callers = 0
  readonly #calls: Array<{ json: string; answer?: Effect.Effect<string, Setback>; answered: Microtask.Latch }> = []
  readonly #abandoned = new Microtask.Latch()

  /** Returns the wait for the call's answer, or undefined if the batch is full or has left. */
  add(payload: Payload<"Call">): Effect.Effect<string, Setback> | undefined {
    const json = JSON.stringify(payload)
    if ((this.#bytes += bytesOf(json) + 1) > maxListBytes) return undefined
    const call = this.#calls[this.#calls.push({ json, answered: new Microtask.Latch() }) - 1]!
    this.#callers++
    return Effect.ensuring(
      Effect.flatMap(call.answered.await, () => call.answer!),
      Effect.sync(() => --this.#callers === 0 && call.answer === undefined && this.#abandoned.openUnsafe())
    )
  }

  /** Waits a moment for further calls, and sends all. Returns false if a server has refused the request as a whole. */
  send(exchange: Exchange, now: () => number): Effect.Effect<boolean | void> {
    const answer = (id: number, result: Effect.Effect<string, Setback>) => {
      this.#calls[id]!.answer ??= result
      this.#calls[id]!.answered.openUnsafe()
    }
    const end = (setback: Setback) => this.#calls.forEach((_, id) => answer(id, Effect.fail(setback)))
    const onText = (text: string) => {
      this.patience = { ticks: maxStillTicks, at: now() }
      for (const frame of framesIn(this, text)) {
        const { exit: { value }, requestId } = JSON.parse(frame)
        if (!isReply(value)) throw new TypeError("no answer")
        answer(requestId, value._tag === "Answer" ? Effect.succeed(value.json) : Effect.fail(value as Setback))
      }
    }
    const request = Effect.flatMap(Durations.sleep(1), () => {
      const body = `[${this.#calls.map(({ json }) => json)}]`
      this.#bytes = Infinity
      this.patience = { ticks: ticksToUpload(body), at: now() }
      return Effect.match(exchange("/calls", { headers: { "content-type": "application/json" }, body }, onText), {
        onSuccess: () => end(lost("the response has ended before the answer")),
        onFailure: (setback) => {
          // a refusal of the list says nothing about its calls, which may pass one by one
          end(setback._tag === "Lost" ? setback : { _tag: "Unsent", detail: "a list of calls was refused" })
          return setback._tag === "Lost" && (setback.status ?? 502) >= 502
        }
      })
    })
    return Effect.raceFirst(request, this.#abandoned.await)
  }
}
