/**
 * Two pages that call and watch boards through gateways, beside the other load and under its faults. An operator pauses
 * and edits the boards. A page, and a gateway that is no host, may have the older release. Some sites expose no events.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Scope from "effect/Scope"
import * as DurableActor from "../../../../src/durable/actors/DurableActor.js"
import type { DurableActors } from "../../../../src/durable/actors/DurableActors.js"
import { pollMillis } from "../../../../src/durable/actors/internal/events/Subscribers.js"
import { together } from "../../workloads/callers.js"
import type { Cluster } from "../Cluster.js"
import type { Finding } from "../Finding.js"
import { type Failure, operator } from "../Operator.js"
import type { Stage } from "../Setting.js"
import { Boards, type Call, type Log } from "./Boards.js"
import { Clear, declare, Post, type Release, Whole } from "./declarations.js"
import { Gateways } from "./Gateways.js"
import { Page } from "./Page.js"
import { askForEvents, type Reader, subscriber, watcher } from "./readers.js"
import { faults } from "./Wire.js"

export const rareEvents = [
  ...faults,
  ...["OutcomeUnknown", "Refused", "GatewayRefused", "StepFailed", "EventsLost"].map((tag) => `a page gets ${tag}`),
  "a call asks for a fence",
  "a call is held back",
  "a page is offline",
  "a fresh token",
  "a view follows events that are not exposed",
  "a watched actor is edited",
  "a watched actor sleeps"
]

/** The keys of the rows of boards. */
export const boardRows = /\bBoard\//

const sleepLaw = "watchers keep no actor awake"

const kinds = ["plain", "plain", "plain", "plain", "pinned", "quiet", "slow", "failure", "crash", "forbidden"] as const

export class Site {
  readonly boards: Boards
  readonly gateways: Gateways
  readonly ids: ReadonlyArray<string>
  private readonly ofHosts: Release
  private readonly ofCallers: Release
  readonly pages: ReadonlyArray<Page>
  private readonly watchers: ReadonlyArray<Reader>
  private readonly readers: ReadonlyArray<Reader>
  private isCleared = false
  private close: Effect.Effect<unknown> = Effect.void

  /** About one seed in six has a site. Days would take too many pings. */
  static draw(stage: Stage, cluster: Cluster, onStep: (node: string) => void): Site | undefined {
    const { allows, draws, setting: { isLong } } = stage
    return !isLong && allows("gateways") && draws.chance(0.35) ? new Site(stage, cluster, onStep) : undefined
  }

  /** The gateways have room for `otherStreams` beside those of the readers. */
  constructor(
    private readonly stage: Stage,
    private readonly cluster: Cluster,
    onStep: (node: string) => void,
    otherStreams = 0
  ) {
    const { allows, draws, setting: { keptEvents }, used } = stage
    const boards = this.boards = new Boards(stage, onStep)
    const ids = this.ids = ["m", "n"].slice(0, draws.pick([1, 1, 2]))
    const hasEvents = !allows("hidden events") || draws.fork("hidden events").chance(0.5)
    const release = () => draws.chance(0.3) ? declare(keptEvents, true, hasEvents) : this.ofHosts
    used("gateways")
    if (!hasEvents) used("hidden events")
    this.gateways = new Gateways(stage, cluster, boards, otherStreams, hasEvents)
    this.ofHosts = declare(keptEvents, false, hasEvents)
    this.ofCallers = release()
    this.pages = ["ann", "bob"].map((name) => new Page(stage, boards, name, release()))
    this.watchers = this.pages.map((page) => watcher(stage, boards, page, draws.pick(ids), () => this.isCleared))
    const subscribers = this.pages.map((page) => subscriber(stage, boards, page, draws.pick(ids)))
    this.readers = hasEvents ? [...this.watchers, ...subscribers] : this.watchers
  }

  get keys(): number {
    return this.pages.reduce((sum, { keys }) => sum + keys, 0)
  }

  behaviorOf(node: string) {
    return this.boards.behaviorOf(this.releaseOf(node), node)
  }

  private releaseOf(node: string): Release {
    return this.stage.setting.hosts.includes(node) ? this.ofHosts : this.ofCallers
  }

  /** Starts the gateways, the pages and their streams. They run until the site has settled. */
  readonly open: Effect.Effect<void, never, Scope.Scope> = Effect.gen({ self: this }, function*() {
    const { gateways, pages, readers, stage: { draws, setting: { tempo }, violation } } = this
    const scope = yield* Scope.fork(yield* Effect.scope, "sequential")
    const start = (task: Effect.Effect<never>) =>
      Effect.forkIn(
        Effect.catchDefect(task, (defect) => Effect.sync(() => violation("no defect", `${defect}`))),
        scope
      )
    this.close = Scope.close(scope, Exit.void)
    for (const name of gateways.names) yield* start(gateways.run(name, this.releaseOf(name)))
    for (const page of pages) yield* Scope.provide(page.open(gateways), scope)
    for (const { run } of readers) yield* start(Effect.delay(run, draws.size(1, 12 * tempo)))
  })

  /** Begins calls within a time, often several at once, and waits for them. */
  load(duration: number, rounds = this.stage.draws.between(5, 12)): Effect.Effect<void> {
    const { ids, pages, stage: { allows, draws } } = this
    const post = () => Effect.delay(draws.pick(pages).post(draws.pick(ids), draws.pick(kinds)), draws.size(1, 100))
    return together(Array.from({ length: rounds }, () => {
      const posts = Array.from({ length: draws.size(1, 4) }, post)
      const repairs = allows("operator") && draws.chance(0.4) ? [this.repair(draws.pick(ids))] : []
      return Effect.delay(together([...posts, ...repairs]), draws.between(0, duration))
    }))
  }

  /** Returns the result, or the text of the error. */
  private atHost<A>(effect: Effect.Effect<A, Failure, DurableActors>): Effect.Effect<A | string> {
    const { cluster, stage: { draws, setting: { hosts } } } = this
    const attempt = Effect.catch(effect, ({ message }) => Effect.succeed(message))
    return Effect.suspend(() =>
      Effect.map(cluster.at(draws.pick(hosts), attempt), Option.getOrElse(() => "its caller has ended"))
    )
  }

  /** Adds an entry without an event, perhaps during a pause. A call from inside the cluster follows closely. */
  private repair(id: string) {
    const { boards: { calls, entries }, stage: { count, draws, now, setting: { tempo }, tell } } = this
    const [actor, pauses] = [{ type: "Board", id }, draws.chance(0.3)]
    const call: Call = { board: id, kind: "edit", users: [undefined], outcome: "unknown" }
    return this.atHost(Effect.gen({ self: this }, function*() {
      const { describe, pause, resume, setState } = yield* operator
      if (pauses) yield* Effect.andThen(pause(actor), Effect.sleep(draws.size(1, 3 * tempo)))
      const { revision, state } = yield* describe(actor)
      if (state !== null) {
        const json = JSON.stringify([...JSON.parse(state), entries.push({ call, at: now(), events: [] }) - 1])
        tell(`the operator sets board ${id} to ${json}`)
        const edit = Effect.map(setState({ ...actor, json, revision }), () => count("a watched actor is edited"))
        const post = new Post({ call: calls.push({ ...call, kind: "plain" }) - 1 })
        const next = Effect.delay(DurableActor.ask(yield* this.refTo(id), post), draws.size(1, 30))
        yield* together([Effect.ignore(edit), Effect.ignore(next)])
      }
      if (pauses) yield* resume(actor)
    }))
  }

  /** The readers must catch up before any further call, which could hide that they have missed a change. */
  readonly settle: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const { boards, ids, pages, readers, stage: { allows, draws, eventually, setting, violation }, watchers } = this
    const perform = (task: Effect.Effect<unknown, Failure, DurableActors>) =>
      eventually("actors answer", this.atHost(Effect.as(task, undefined)))
    const id = watchers[0]!.board
    yield* eventually("calls end", Effect.as(this.load(setting.tempo, 2), undefined))
    if (allows("operator")) {
      yield* perform(
        Effect.flatMap(operator, ({ resume }) => Effect.forEach(ids, (one) => resume({ type: "Board", id: one })))
      )
    }
    yield* this.catchUp
    if (setting.options.sleepAfter !== undefined) yield* eventually(sleepLaw, this.unrest(id))
    const kind = draws.pick(["plain", "quiet"])
    yield* together(pages.map((page) => eventually("a page is answered", page.post(id, kind))))
    yield* this.compare(readers, (board, log) => [...boards.judge(board, log)].forEach((one) => violation(...one)))
    if (draws.chance(0.3)) {
      this.isCleared = true
      yield* perform(Effect.flatMap(this.refTo(id), (ref) => DurableActor.execute(ref, new Clear())))
      yield* this.compare(watchers)
    }
    yield* eventually("pages close", Effect.as(this.close, undefined))
  })

  /** Waits until each reader has all that its board has. A page then tries to read the events that are hidden. */
  readonly catchUp: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const { ofHosts, pages, readers, stage, watchers } = this
    yield* this.compare(readers)
    if (!ofHosts.hasEvents) yield* askForEvents(stage, pages[0]!, watchers[0]!.board)
  })

  private refTo(id: string) {
    return DurableActor.ref(this.ofHosts.type, id)
  }

  private compare(readers: ReadonlyArray<Reader>, onLog?: (board: string, log: Log) => void): Effect.Effect<void> {
    return together(this.ids.map((id) => {
      let finding: Finding | undefined
      const read = this.atHost(Effect.flatMap(this.refTo(id), (ref) => DurableActor.ask(ref, new Whole())))
      const obstacle = Effect.map(Effect.delay(read, 200), (log) => {
        if (typeof log === "string") return (finding = ["actors answer", log] as const)[1]
        onLog?.(id, log)
        finding = readers.flatMap((reader) => reader.board === id ? [...reader.differences(log)] : [])[0]
        return finding?.[1]
      })
      return this.stage.eventually(() => finding?.[0] ?? "actors answer", obstacle)
    }))
  }

  /** A board must fall asleep in time, and sleep through a whole poll. A late call or a new owner may wake it. */
  private unrest(id: string): Effect.Effect<string | undefined> {
    const { boards, stage: { count, setting: { options: { sleepAfter = 0 } }, violation } } = this
    let delays = 0
    return this.atHost(Effect.gen({ self: this }, function*() {
      yield* DurableActor.ask(yield* this.refTo(id), new Whole())
      const { stirs } = boards
      yield* Effect.sleep(2 * sleepAfter + 1_500)
      const { activity } = yield* (yield* operator).describe({ type: "Board", id })
      if (activity?.status !== "asleep") {
        const detail = `board ${id} is ${activity?.status}`
        if (activity !== null && boards.stirs === stirs && ++delays > 1) violation(sleepLaw, detail)
        return detail
      }
      yield* Effect.sleep(pollMillis)
      return boards.stirs > stirs ? "a board has woken" : void count("a watched actor sleeps")
    }))
  }
}
