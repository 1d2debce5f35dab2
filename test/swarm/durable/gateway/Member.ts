/** A user who is removed from a board and admitted again. Its page has a view, the events and a presence there. */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import type { Scope } from "effect/Scope"
import * as Stream from "effect/Stream"
import { recheck } from "../../../../src/durable/gateway/internal/recheck.js"
import { together } from "../../workloads/callers.js"
import type { Cluster } from "../Cluster.js"
import type { Failure } from "../Operator.js"
import type { Stage } from "../Setting.js"
import { Loud, Whole } from "./declarations.js"
import { Page } from "./Page.js"
import type { Site } from "./Site.js"
import { memberMark, type Visitors } from "./Visitors.js"

export const rareEvents = ["a member is removed during faults", "a recheck ends access", "a recheck is lost"]

export const memberStreams = 3

export const endLaw = "a removed user's streams end"
const secretLaw = "a removed user gets nothing new"
const keptLaw = "a member keeps its access"

/** The time from the return of `recheck` to the end of the streams. */
const recheckMillis = 2_000

/** The time in which the end of a stream reaches the other pages. */
const transitMillis = 500

export class Member {
  private readonly page: Page
  private readonly board: string
  /** Whether each stream that is not denied yet has given a value. */
  private readonly streams = new Map<string, boolean>()
  /** It must learn of nothing that happens after this time. */
  private endsAt = Infinity

  constructor(
    private readonly stage: Stage,
    private readonly cluster: Cluster,
    private readonly site: Site,
    private readonly visitors: Visitors
  ) {
    const allows = (feature: string) => feature !== "changing users" && stage.allows(feature)
    this.page = new Page({ ...stage, allows }, site.boards, "eve", stage.draws.pick(site.pages).release)
    this.board = site.ids[0]!
  }

  readonly open: Effect.Effect<void, never, Scope> = Effect.suspend(() => this.page.open(this.site.gateways))

  /** A fault may lose the recheck, or keep the end of a stream from the page. So only `recheckAfter` limits what it learns. */
  readonly duringFaults: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const { count, draws, isHealed, now, setting: { tempo } } = this.stage
    while (!isHealed()) {
      yield* Effect.scoped(Effect.gen({ self: this }, function*() {
        const denial = yield* Effect.forkScoped(this.attend())
        yield* Effect.sleep(draws.between(1, 10 * tempo))
        this.remove(this.site.gateways.longestAccess)
        if (!isHealed()) count("a member is removed during faults")
        if (draws.chance(0.8)) yield* Effect.forkScoped(this.recheck())
        yield* Effect.forkScoped(Effect.delay(Effect.forever(this.stir), this.endsAt + 1 - now()))
        yield* Fiber.await(denial)
      }))
    }
  })

  /** Without faults, the page and the others also see the end in time. */
  readonly inCalm: Effect.Effect<void> = Effect.scoped(Effect.gen({ self: this }, function*() {
    const { page, site, stage: { count, draws, eventually, now, violation }, streams, visitors } = this
    yield* Effect.forkScoped(this.attend())
    const silent = () => [...streams].find(([, hasValue]) => !hasValue)?.[0]
    yield* eventually(keptLaw, Effect.map(this.stir, () => silent()?.concat(" gives no value")))

    const isLost = draws.chance(0.2)
    this.remove(site.gateways.recheckAfter + transitMillis)
    count(isLost ? "a recheck is lost" : "a recheck ends access")
    if (!isLost) {
      yield* eventually("a recheck succeeds", this.recheck())
      this.endsAt = now() + recheckMillis
    }
    yield* Effect.forkScoped(this.stir)
    yield* Effect.sleep(this.endsAt - now())
    if (streams.size > 0) violation(endLaw, `${page.name} still has: ${[...streams.keys()].join(", ")}`)
    if (visitors.seeMember) violation(endLaw, `${page.name} is still listed`)
    yield* this.stir
  }))

  /** Makes news at the board. */
  private readonly stir = Effect.suspend(() => {
    const { board, site, stage: { draws, setting: { tempo } } } = this
    return together([draws.pick(site.pages).post(board, "plain"), Effect.sleep(2 * tempo)])
  })

  private remove(millis: number): void {
    const { page: { name }, site, stage: { now, tell } } = this
    tell(`${name} is removed`)
    site.gateways.removed.add(name)
    this.endsAt = now() + millis
  }

  /** Returns the error, or `undefined` after a success. */
  private recheck(): Effect.Effect<string | undefined> {
    return Effect.suspend(() => {
      const { board, cluster, page, stage: { draws, tell } } = this
      const node = draws.pick(cluster.names)
      tell(`${node} calls recheck`)
      const call = Effect.match(recheck(page.release.exposed, board), { onSuccess: () => undefined, onFailure: String })
      return Effect.map(cluster.at(node, call), Option.getOrElse(() => "its caller has ended"))
    })
  }

  /** Admits the user, and reads its streams until all are denied. */
  private attend(): Effect.Effect<void> {
    const { board, page: { client, hasSocket, name, release }, site, stage: { draws, tell }, visitors } = this
    const timeOf = (entry: number) => site.boards.entries[entry]!.at
    tell(`${name} is admitted`)
    site.gateways.removed.delete(name)
    this.endsAt = Infinity

    const view = client.watch(release.exposed, board, draws.chance(0.5) ? new Loud() : new Whole())
    const reads = [this.read("the view", view, (log) => log.map(timeOf))]
    if (release.hasEvents) {
      const events = Stream.suspend(() => client.events(release.exposed, board, { skipUnknown: release.isOld }))
      reads.push(this.read("the events", events, ({ event }) => [timeOf(event.entry)]))
    }
    if (hasSocket) {
      reads.push(Effect.scoped(Effect.gen({ self: this }, function*() {
        const { entries, set } = yield* client.presence(release.exposed, board)
        yield* Effect.orDie(set(memberMark))
        // the list is empty until the gateway has answered
        const lists = Stream.filter(entries, (list) => list.length > 0)
        yield* this.read("the presence", lists, (list) => list.map(({ value }) => visitors.timeOf(value)))
      })))
    }
    return together(reads)
  }

  /** Reads a stream until it is denied. `timesOf` tells when the parts of a value came about. */
  private read<A>(
    name: string,
    stream: Stream.Stream<A, Failure>,
    timesOf: (value: A) => ReadonlyArray<number>
  ): Effect.Effect<void> {
    const { stage: { setting: { tempo }, violation }, streams } = this
    const judge = (value: A) =>
      Effect.sync(() => {
        const excess = Math.max(...timesOf(value)) - this.endsAt
        streams.set(name, true)
        if (excess > 0) violation(secretLaw, `${name} has news from ${excess} ms after the end of access`)
      })
    const attempt = Effect.match(Stream.runForEach(stream, judge), {
      onSuccess: () => false,
      onFailure: ({ reason }) => reason === "Forbidden"
    })
    return Effect.gen({ self: this }, function*() {
      streams.set(name, false)
      while (!(yield* attempt)) yield* Effect.sleep(tempo)
      streams.delete(name)
      if (this.endsAt === Infinity) violation(keptLaw, `${name} is denied`)
    })
  }
}
