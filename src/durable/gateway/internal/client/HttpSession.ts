/** A session over plain HTTP. It first asks who the user is, so that no attempt of a call can run as another. */
import * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import type * as Stream from "effect/Stream"
import * as Microtask from "../../../../fibers/Microtask.js"
import { requestOf, versionHeader } from "../routes/wire.js"
import { mismatchOf, outOfTurn, type Payload, protocolVersion } from "../rpc/group.js"
import { Batch } from "./Batch.js"
import type { Bundles } from "./Bundles.js"
import { inTime, type Place, type Session, tickMillis, ticksToUpload } from "./Dialer.js"
import { type Exchange, maxStillTicks } from "./http.js"
import type { Subscription, Update } from "./Inbox.js"
import { isOutOfTurn, isPassing, isUnauthenticated, late, lost, type Setback } from "./setbacks.js"

/** A caller that gives up sooner says nothing about the gateway. */
const silentMillis = 1_000

/** After a list of calls was refused, they travel one by one for this long, in case a proxy refuses that route. */
const singlyMillis = 5_000

/**
 * A browser or a proxy repeats a POST by itself if its connection breaks. These refusals do not depend on the key, so
 * they may answer such a copy although the original has run.
 */
const marked = (setback: Setback): Setback =>
  isPassing(setback) || isUnauthenticated(setback) || isOutOfTurn(setback)
    ? Object.assign({ mayBeCopy: true }, setback)
    : setback

/** What the sessions of one client share. */
interface Shared {
  readonly bundles: Bundles
  readonly scope: Scope
  readonly now: () => number
  singlyUntil: number
}

const unversioned: Setback = {
  _tag: "GatewayRefused",
  reason: "Invalid",
  detail: `the answer lacks the header ${versionHeader}: upgrade Synod on the servers, or let the proxy pass it on`
}

const parse = (text: string): Effect.Effect<unknown, Setback> =>
  Effect.try({ try: (): unknown => JSON.parse(text), catch: () => lost("a proxy has cut the answer") })

export class HttpSession implements Session {
  user = ""
  /** Set by each request. */
  isUsed = true
  onRetire: (() => void) | undefined
  #isOpen = true

  constructor(private readonly exchange: Exchange, private readonly shared: Shared) {}

  open(): Effect.Effect<HttpSession, Setback> {
    let json = ""
    return Effect.flatMap(
      this.exchange("/user", {}, (text) => json += text),
      ({ headers }) =>
        Effect.flatMap(parse(json), (answer) => {
          this.user = Object(answer).user
          if (typeof this.user !== "string") return Effect.fail(lost("the server is no gateway"))
          const version = headers.get(versionHeader)
          const mismatch = version === null ? unversioned : mismatchOf(protocolVersion, Number(version))
          return mismatch === undefined ? Effect.succeed(this) : Effect.fail(mismatch)
        })
    )
  }

  isOpen(): boolean {
    return this.#isOpen
  }

  retire(): void {
    if (this.#isOpen) this.onRetire?.()
    this.#isOpen = false
  }

  call(call: Payload<"Call">, place?: Place): Effect.Effect<string, Setback> {
    const { shared, shared: { now, scope } } = this
    const [follows, beganAt] = [place?.follows, now()]
    const mayList = place?.hasSuccessor && beganAt >= shared.singlyUntil
    const batch = follows instanceof Batch ? follows : mayList ? new Batch() : undefined
    const listed = batch?.add(call)
    if (listed === undefined && follows !== undefined) return Effect.fail(outOfTurn)
    let answer: Effect.Effect<string, Setback>
    if (batch === undefined || listed === undefined) answer = this.#hedged(call)
    else {
      const send = Effect.map(batch.send(this.exchange, now), (isServed) => {
        if (isServed === false) shared.singlyUntil = now() + singlyMillis
      })
      const start = follows === undefined ? Microtask.forkIn(Effect.interruptible(send), scope) : Effect.void
      const isArriving = () => now() < batch.patience.at + batch.patience.ticks * tickMillis
      answer = Effect.flatMap(start, () => (place?.onSent(batch), inTime(listed, call, isArriving)))
    }
    const retireIf = (test: boolean) => Effect.sync(() => test && this.retire())
    this.isUsed = true
    return Effect.mapError(answer, marked).pipe(
      // the cookies may belong to another user by now
      Effect.tapError((setback) => retireIf("reason" in setback && setback.reason === "Forbidden")),
      // a short deadline ends the call before its attempt counts as late
      Effect.onInterrupt(() => retireIf(now() - beganAt >= Math.min(call.timeout ?? 0, silentMillis)))
    )
  }

  /** A slow upload looks like a dead connection. So when a small call would be given up, a copy starts beside a large one. */
  #hedged(call: Payload<"Call">): Effect.Effect<string, Setback> {
    const [wait, first] = [(call.timeout ?? 0) + tickMillis, this.#post(call)]
    if (ticksToUpload(call.json) === 0) return first
    let hasCopy = false
    const copy = Effect.flatMap(
      Effect.sleep(wait),
      () => (hasCopy = true, this.#post({ ...call, age: (call.age ?? 0) + wait }))
    )
    return Effect.mapError(
      Effect.flatten(Effect.raceFirst(Effect.exit(first), Effect.exit(copy))),
      (setback) => hasCopy && setback._tag !== "Declared" ? late : setback
    )
  }

  #post(call: Payload<"Call">): Effect.Effect<string, Setback> {
    const { headers, path } = requestOf(call)
    let [json, patience] = ["", ticksToUpload(call.json)]
    const answer = this.exchange(path, { headers, body: call.json }, (text) => {
      json += text
      patience = maxStillTicks
    })
    return Effect.flatMap(inTime(answer, call, () => patience-- > 0), () => Effect.as(parse(json), json))
  }

  follow(request: Subscription): Stream.Stream<Update, Setback> {
    this.isUsed = true
    return this.shared.bundles.follow(this.exchange, request)
  }
}
