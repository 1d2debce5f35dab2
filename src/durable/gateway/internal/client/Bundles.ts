/**
 * Streams without a WebSocket. Subscriptions that begin together share one response with server-sent events: a bundle.
 *
 * The next request may reach another gateway, so a bundle cannot be changed. To add or drop a subscription, the client
 * ends a bundle, and its members continue in a new one. Their readers notice nothing.
 */
import * as Effect from "effect/Effect"
import type * as Stream from "effect/Stream"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as Durations from "../../../../time/Durations.js"
import { maxBundled } from "../routes/wire.js"
import { tickMillis, ticksToUpload } from "./Dialer.js"
import { type Exchange, framesIn, maxStillTicks } from "./http.js"
import { Inbox, type Subscription, type Update } from "./Inbox.js"
import { isLimit, isOtherRelease, lost, type Setback } from "./setbacks.js"
import { bytesOf } from "./values.js"

/** A browser opens six connections to a server of HTTP/1.1, and calls and other tabs need the rest. */
const maxBundles = 2

/** After this number of ticks without a change, two bundles become one. */
const steadyTicks = 5

/** Each gateway accepts a list of this size. */
const maxListBytes = 65_536

/** A view that has been on its way for longer has probably been replaced by a later one. */
const maxLagMillis = 5_000

/** A reader that is so far behind leaves its bundle until it has caught up. A bundle wastes as much on former members. */
const maxBehindLength = 1_048_576

/** The subscriptions of one render begin within this time. */
const gatherMillis = 10

/** A member that moves counts as a request of its user. At this pace, moves take half of the default rate. */
const millisPerMove = 20

/** A gateway begins its response at once, and writes a comment every 15 seconds. */
const [firstByteTicks, silentTicks] = [3, 12]

/** A client that has used up the connections of its browser polls at least this long. */
const crowdedMillis = 60_000

interface Bundle {
  /** By their positions in the request. */
  readonly members: Map<number, Inbox>
  readonly bytes: number
  readonly ended: Microtask.Latch
  /** The former members, which the gateway still serves. */
  left: number
  ticks: number
  /** The frame that is arriving, which a move would lose. */
  line: string
  /** When the gateway has written the latest frame, in milliseconds since the response began. */
  id?: number
  /** When the first byte has arrived. */
  heardAt?: number
  /** The length of each member's last view, and of the views in a row that have come late. */
  readonly views: Map<Inbox, number>
  lateLength: number
}

const sizeOf = ({ request }: Inbox): number => bytesOf(JSON.stringify(request)) + 1

export class Bundles {
  readonly #all = new Set<Bundle>()
  readonly #waiting = new Set<Inbox>()
  readonly #hasWaiting = new Microtask.Latch()
  readonly #paused = new WeakSet<Inbox>()
  /** That of the latest session. */
  #exchange!: Exchange
  /** True if a proxy passes only whole responses on. The gateway then ends each after a few seconds. */
  #isPolling = false
  /** The members that wait to move, and the time before which none does. */
  #moves = 0
  #movesAt = 0
  #crowdedUntil = 0
  /** It shrinks if a proxy refuses a list for its size. */
  #maxBytes = maxListBytes
  /** Set when the client has closed. */
  #setback: Setback | undefined

  constructor(private readonly now: () => number, private readonly onChange: () => void) {}

  get isConnected(): boolean {
    return this.#waiting.size + this.#all.size > 0
  }

  follow(exchange: Exchange, request: Subscription): Stream.Stream<Update, Setback> {
    const inbox = new Inbox(request)
    const start = () => {
      this.#exchange = exchange
      this.#join(inbox)
    }
    return inbox.stream(start, () => this.#paused.delete(inbox) && this.#join(inbox), () => this.#leave(inbox))
  }

  /** Runs as long as the client. */
  readonly run: Effect.Effect<void> = Microtask.forever(
    this.#hasWaiting.whenOpen(Effect.flatMap(Durations.sleep(gatherMillis), () => {
      const wait = this.#moves > 0 || this.#all.size >= maxBundles ? this.#movesAt - this.now() : 0
      if (wait > 0) return Durations.sleep(wait)
      const bundle = this.#gather()
      return bundle === undefined ? Effect.void : Effect.asVoid(Microtask.forkChild(this.#read(bundle)))
    }))
  )

  close(setback: Setback): void {
    this.#setback = setback
    this.endAll(setback)
  }

  /** Fails each subscription. */
  endAll(setback: Setback): void {
    this.#all.forEach((bundle) => this.#end(bundle, setback))
    this.#waiting.forEach((inbox) => inbox.fail(setback))
  }

  #join(inbox: Inbox): void {
    if (this.#setback !== undefined) return inbox.fail(this.#setback)
    this.#waiting.add(inbox)
    this.#hasWaiting.openUnsafe()
  }

  #leave(inbox: Inbox): void {
    this.#waiting.delete(inbox)
    for (const bundle of this.#all) {
      for (const [id, member] of bundle.members) if (member === inbox && bundle.members.delete(id)) bundle.left++
      if (bundle.left >= bundle.members.size) this.#end(bundle)
    }
    this.onChange()
  }

  /** Without a setback its members continue in another bundle. */
  #end(bundle: Bundle, setback?: Setback): void {
    if (!this.#all.delete(bundle)) return
    bundle.members.forEach((inbox) => setback ? inbox.fail(setback) : this.#join(inbox))
    if (!setback) this.#moves += bundle.members.size
    bundle.members.clear()
    bundle.ended.openUnsafe()
    this.onChange()
  }

  #gather(): Bundle | undefined {
    const [all, waiting, members] = [[...this.#all], this.#waiting, new Map<number, Inbox>()]
    if (waiting.size > 0 && all.length >= maxBundles) {
      const smallest = all.reduce((a, b) => b.bytes + b.line.length < a.bytes + a.line.length ? b : a)
      const fits = [...waiting].reduce((sum, one) => sum + sizeOf(one), smallest.bytes) <= this.#maxBytes / 2
      if (fits && waiting.size + smallest.members.size <= maxBundled) this.#end(smallest)
    }
    let bytes = 0
    for (const inbox of waiting) {
      if (members.size === maxBundled || bytes > 0 && bytes + sizeOf(inbox) > this.#maxBytes) break
      bytes += sizeOf(inbox)
      members.set(members.size, inbox)
      waiting.delete(inbox)
    }
    if (this.#moves > 0) this.#movesAt = this.now() + Math.min(this.#moves, members.size) * millisPerMove
    this.#moves = 0
    if (waiting.size === 0) this.#hasWaiting.closeUnsafe()
    if (members.size === 0) return undefined
    const bundle = {
      members,
      bytes,
      ended: new Microtask.Latch(),
      left: 0,
      ticks: 0,
      line: "",
      views: new Map(),
      lateLength: 0
    }
    this.#all.add(bundle)
    return bundle
  }

  #read(bundle: Bundle): Effect.Effect<unknown> {
    const [{ now }, isPoll, beganAt] = [this, this.#isPolling, this.now()]
    const body = JSON.stringify([...bundle.members.values()].map(({ request }) => request))
    let [wasted, patience] = [0, ticksToUpload(body) + (isPoll ? silentTicks : firstByteTicks)]
    /** When the response has first paused between two frames. A proxy that fills blocks pauses within one. */
    let wholeAt = Infinity
    const onText = (text: string) => {
      bundle.heardAt ??= now()
      for (const frame of framesIn(bundle, text)) if (!this.#deliver(bundle, frame)) wasted += frame.length
      if (bundle.line === "") wholeAt = Math.min(wholeAt, now())
      patience = bundle.line === "" || isPoll ? silentTicks : maxStillTicks
      if (wasted > maxBehindLength) this.#end(bundle)
    }
    const tick = Effect.map(Durations.sleep(tickMillis), () => {
      if (--patience <= 0) {
        this.#isPolling ||= wholeAt === Infinity || bundle.line !== ""
        this.#end(bundle, lost("the event stream has fallen silent"))
      }
      bundle.ticks++
      this.#merge()
    })
    const headers = { accept: "text/event-stream", "content-type": "application/json" }
    return this.#exchange(`/streams?poll=${isPoll}`, { headers, body }, onText).pipe(
      Effect.match({
        onFailure: (setback) => this.#onRefusal(bundle, setback),
        onSuccess: () => {
          // a poll whose first frames have come at once was not held back
          if (isPoll && wholeAt - beganAt < tickMillis * 0.9 && now() >= this.#crowdedUntil) this.#isPolling = false
          this.#end(bundle, isPoll && now() - beganAt > tickMillis / 2 ? undefined : lost("the event stream has ended"))
        }
      }),
      Effect.raceFirst(Microtask.forever(tick)),
      Effect.raceFirst(Effect.andThen(isPoll ? Effect.void : this.#probe(bundle), Effect.never)),
      Effect.raceFirst(bundle.ended.await)
    )
  }

  /**
   * All tabs of a browser share its connections. If a further request gets no answer, this bundle has probably taken the
   * last one. Polls give it back every few seconds, so that the calls of all tabs pass.
   */
  #probe(bundle: Bundle): Effect.Effect<void> {
    const answer = Effect.timeoutOption(Effect.exit(this.#exchange("/user", {}, () => {})), 2 * tickMillis)
    return Effect.flatMap(Durations.sleep(tickMillis), () => {
      // a request can overtake a bundle that still waits for a connection, and its answer then proves nothing
      const hasConnection = bundle.heardAt !== undefined
      return Effect.flatMap(answer, ({ _tag }) => {
        if (_tag === "Some" && hasConnection) return Effect.void
        if (_tag === "Some" || bundle.line !== "") return this.#probe(bundle)
        this.#isPolling = true
        this.#crowdedUntil = this.now() + crowdedMillis
        return Effect.sync(() => this.#end(bundle))
      })
    })
  }

  #onRefusal(bundle: Bundle, setback: Setback): void {
    if ("reason" in setback && setback.reason === "TooLarge" && bundle.members.size + bundle.left > 1) {
      this.#maxBytes = Math.min(this.#maxBytes, bundle.bytes / 2)
      return this.#end(bundle)
    }
    // during a deploy, the request can reach a gateway that lacks this route
    this.#end(bundle, isOtherRelease(setback) ? lost("the gateway lacks /streams") : setback)
  }

  #merge(): void {
    const all = [...this.#all]
    const bytes = all.reduce(
      (sum, one) => sum + (one.ticks >= steadyTicks && one.line === "" ? one.bytes : Infinity),
      0
    )
    if (all.length > 1 && bytes <= this.#maxBytes / 4) all.forEach((one) => this.#end(one))
  }

  /**
   * Nothing acknowledges server-sent events, so on a slow link the buffers of the network fill with outdated views. A new
   * bundle skips them. It fetches all views again, which pays once the late ones have cost twice as much.
   */
  #judgeLag(bundle: Bundle, inbox: Inbox, length: number): void {
    const { heardAt = 0, id = Infinity, views } = bundle
    bundle.lateLength = views.has(inbox) && this.now() - heardAt - id > maxLagMillis ? bundle.lateLength + length : 0
    views.set(inbox, length)
    if (bundle.lateLength > 0 && bundle.lateLength >= 2 * [...views.values()].reduce((a, b) => a + b)) this.#end(bundle)
  }

  /** Returns false if nobody reads the frame. Throws if no gateway has written it. */
  #deliver(bundle: Bundle, frame: string): boolean {
    const { requestId, values = [] } = JSON.parse(frame)
    const inbox = bundle.members.get(requestId)
    if (inbox === undefined) return false
    if (inbox.length > maxBehindLength) {
      this.#paused.add(inbox)
      this.#leave(inbox)
      return false
    }
    inbox.push(values, frame.length)
    if (values[0]?._tag === "View") this.#judgeLag(bundle, inbox, frame.length)
    if (inbox.setback !== undefined) {
      bundle.members.delete(requestId)
      // former members hold places of the user
      if (isLimit(inbox.setback)) this.#all.forEach((one) => one.left > 0 && this.#end(one))
    }
    return true
  }
}
