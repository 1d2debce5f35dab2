/** The presence of the pages at the boards. A visitor comes and goes, and numbers the values that it sets. */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { Scope } from "effect/Scope"
import * as Stream from "effect/Stream"
import type { Presence, PresenceEntry } from "../../../../src/durable/gateway/ActorClient.js"
import { together } from "../../workloads/callers.js"
import type { Stage } from "../Setting.js"
import type { Mark } from "./declarations.js"
import type { Page } from "./Page.js"

export const rareEvents = ["a visitor sees another", "a visitor comes again", "presence is refused"]

export const visitorCount = 3

/** The value of the `Member`, who has laws of its own. */
export const memberMark: Mark = { visitor: -1, count: 0 }

const truthLaw = "presence shows only what was set"
const steadyLaw = "who stays is listed without a break"
const finalLaw = "presence shows exactly who is there"

interface Visit {
  readonly presence: Presence<Mark>
  hasSet: boolean
  list: ReadonlyArray<PresenceEntry<Mark>>
  seesMember: boolean
}

interface Visitor {
  readonly page: Page
  readonly board: string
  /** The number of its last value. */
  count: number
  /** When it has set each value. */
  readonly times: Array<number>
  /** Its present visit. It has an entry once it `hasSet` a value. */
  visit: Visit | undefined
  readonly leave: Latch.Latch
}

export class Visitors {
  private readonly all: ReadonlyArray<Visitor>
  private isSteady = false

  /** One page has two visitors, as a user has two tabs. */
  constructor(private readonly stage: Stage, pages: ReadonlyArray<Page>, boards: ReadonlyArray<string>) {
    const { draws } = stage
    this.all = [...pages, draws.pick(pages)].map((page) => ({
      page,
      board: draws.chance(0.8) ? boards[0]! : draws.pick(boards),
      count: 0,
      times: [],
      visit: undefined,
      leave: Latch.makeUnsafe()
    }))
  }

  readonly open: Effect.Effect<void, never, Scope> = Effect.suspend(() => {
    const tasks = this.all.flatMap((visitor) => [Effect.forever(this.visit(visitor)), this.act(visitor)])
    const report = (defect: unknown) => Effect.sync(() => this.stage.violation("no defect", `${defect}`))
    return Effect.forEach(tasks, (task) => Effect.forkScoped(Effect.catchDefect(task, report)), { discard: true })
  })

  get seeMember(): boolean {
    return this.all.some(({ visit }) => visit?.seesMember)
  }

  timeOf({ count, visitor }: Mark): number {
    return this.all[visitor]?.times[count - 1] ?? 0
  }

  private readonly compare = Effect.suspend(() =>
    this.stage.eventually(finalLaw, Effect.delay(Effect.sync(() => this.difference()), 200))
  )

  /** The lists must be right before any further change, which could hide that they have missed one. */
  readonly settle: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const { all, compare, stage: { draws } } = this
    yield* compare
    yield* together(all.map((visitor) => this.set(visitor)))
    yield* compare
    yield* draws.pick(all).leave.open
    yield* compare
  })

  /** Each list must stay right for as long as an Effect runs. */
  steadily(disturbance: Effect.Effect<void>): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      yield* this.compare
      this.isSteady = true
      yield* disturbance
      this.isSteady = false
    })
  }

  private visit(visitor: Visitor): Effect.Effect<void> {
    const { count, draws, setting: { tempo } } = this.stage
    const { board, leave, page } = visitor
    return Effect.scoped(Effect.gen({ self: this }, function*() {
      const presence = yield* page.client.presence(page.release.exposed, board)
      const visit: Visit = { presence, hasSet: false, list: [], seesMember: false }
      visitor.visit = visit
      const read = Stream.runForEach(presence.entries, (list) =>
        Effect.sync(() => {
          visit.list = list.filter(({ value }) => value.visitor !== memberMark.visitor)
          visit.seesMember = visit.list.length < list.length
          this.judge(visitor, visit.list)
        }))
      const pause = Effect.suspend(() => (count("presence is refused"), Effect.sleep(tempo)))
      yield* Effect.forkScoped(Effect.forever(Effect.andThen(Effect.ignore(read), pause)))

      yield* leave.await
      leave.closeUnsafe()
      visitor.visit = undefined
    })).pipe(
      Effect.flatMap(() => Effect.sleep(draws.size(1, 2 * tempo))),
      Effect.map(() => count("a visitor comes again"))
    )
  }

  /** Sets values, at times in quick succession, until the faults have ended. */
  private act(visitor: Visitor): Effect.Effect<void> {
    const { draws, isHealed, setting: { tempo } } = this.stage
    return Effect.gen({ self: this }, function*() {
      while (!isHealed()) {
        if (draws.chance(0.1)) yield* visitor.leave.open
        else yield* this.set(visitor)
        yield* Effect.sleep(draws.chance(0.5) ? draws.size(1, 100) : draws.between(tempo, 4 * tempo))
      }
    })
  }

  private set(visitor: Visitor): Effect.Effect<void> {
    return Effect.suspend(() => {
      const { visit } = visitor
      if (visit === undefined) return Effect.void
      visit.hasSet = true
      visitor.times.push(this.stage.now())
      return Effect.orDie(visit.presence.set({ visitor: this.all.indexOf(visitor), count: ++visitor.count }))
    })
  }

  private judge(viewer: Visitor, list: ReadonlyArray<PresenceEntry<Mark>>): void {
    const { count, violation } = this.stage
    const report = (flaw: string) => violation(truthLaw, `${viewer.page.name} sees ${flaw}: ${JSON.stringify(list)}`)
    if (new Set(list.map(({ connection, user }) => `${user}/${connection}`)).size < list.length) {
      report("a client twice")
    }
    const difference = this.isSteady ? this.difference() : undefined
    if (difference !== undefined) violation(steadyLaw, difference)
    for (const { isOwn, user, value } of list) {
      const author = this.all[value.visitor]!
      if (author.board !== viewer.board || value.count > author.count) report("a value that nobody has set here")
      if (!author.page.users.includes(user)) report("another user than the author")
      if (isOwn && author !== viewer) report("another's entry as its own")
      if (author.page !== viewer.page) count("a visitor sees another")
    }
  }

  /** A page without a WebSocket has no presence. */
  private difference(): string | undefined {
    const { all } = this
    for (const [number, { board, page, visit }] of all.entries()) {
      const wanted = all.flatMap((one, i) =>
        page.hasSocket && one.page.hasSocket && one.board === board && one.visit?.hasSet ? [`${i}:${one.count}`] : []
      )
      const shown = visit?.list.map(({ value }) => `${value.visitor}:${value.count}`).toSorted() ?? wanted
      if (shown.join() !== wanted.join()) {
        return `visitor ${number} of ${page.name} sees [${shown}], and not [${wanted}]`
      }
    }
    return undefined
  }
}
