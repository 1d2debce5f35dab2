/**
 * One worker of a shared search. All workers search the first levels alike. After that, each expands the states that it
 * finds first, which the shared table tells it. States are never sent between workers, so each worker knows the paths
 * to its own states.
 */
import { Refusal } from "../Refusal.js"
import type { Check, Explored } from "../search/exploration.js"
import { pathTo } from "../search/Replay.js"
import { Dependence } from "../space/Audit.js"
import { Thrown } from "../space/ModelError.js"
import { StateTable } from "../tables/StateTable.js"
import type { Answer, Order, Tally } from "./Messages.js"
import { Control, Full, SharedTable } from "./SharedTable.js"
import { waypointsOf } from "./Waypoints.js"

const unlimited = Number.POSITIVE_INFINITY

export class Worker<S> {
  private table: SharedTable | undefined = undefined
  private control = Control.make()
  private index = 0
  private workers = 1

  /** Number of states until other tasks on the thread may run. */
  private left: number

  constructor(private readonly check: Check<S, unknown>, private readonly turn = unlimited) {
    this.left = turn
  }

  private get explored(): Explored<S, unknown> {
    return this.check.inside
  }

  private finish(): Answer {
    const { audit } = this.explored.states
    let dependent: string | undefined
    try {
      audit.verify()
    } catch (error) {
      if (!(error instanceof Dependence)) throw error
      dependent = error.place
    }
    const forms = audit.variants > 0 ? undefined : new Map(
      audit.stores.flatMap((store, at) =>
        store.forms.map((form, i) => [store.low[i]! * 2 ** 21 + ((store.high[i]! >>> 11) ^ at), form] as const)
      )
    )
    return {
      _tag: "Finished",
      occurrences: this.explored.occurrences(),
      dependent,
      callsRandom: audit.callsRandom,
      forms
    }
  }

  /** Executes an order. Errors become answers. */
  answer(order: Order): Answer {
    try {
      return this.obey(order)
    } catch (error) {
      if (!(error instanceof Refusal)) return { _tag: "Broken", message: String(error) }
      const { message, place: location, reason } = error
      return { _tag: "Refused", reason, place: location, message }
    }
  }

  /** Executes an order. */
  obey(order: Order): Answer {
    switch (order._tag) {
      case "Begin":
        if (order.orderSeenBy !== this.explored.states.audit.orderSeenBy) this.check.keepOrder(order.orderSeenBy!)
        this.index = order.index
        this.workers = order.workers
        return this.run(order.levels, unlimited)
      case "Table":
        this.share(order)
        return { _tag: "Done" }
      case "Allow":
        this.table!.allow(order.allocation)
        return { _tag: "Done" }
      case "Level":
        if (this.explored.search.failure?.error instanceof Full) this.explored.search.retry()
        return this.run(order.depth, order.maxBytes)
      case "Finish":
        return this.finish()
      case "Path":
        return order.property < 0 ? this.failed() : this.found(order.property)
    }
  }

  private run(maxDepth: number, maxBytes: number): Tally {
    const { control } = this
    // the coordinator may have stopped, and its table with it
    if (control.isStopping) return this.tally("interrupted")
    const isInterrupted = () => control.isStopping || (this.left -= 1_024) <= 0
    const { search, states: { audit } } = this.explored
    const end = audit.watching(() => search.run({ maxDepth, maxBytes, maxStates: unlimited, isInterrupted }))
    if (end !== "interrupted" || control.isStopping) return this.tally(end)
    this.left = this.turn
    return this.tally("turn")
  }

  private share({ cells, control, allocation, shape }: Extract<Order, { _tag: "Table" }>): void {
    const { explored: { search }, index, workers } = this
    this.control = new Control(control)
    const table = new SharedTable(cells, shape, this.control, allocation, search.states.size)
    if (this.table !== undefined) table.move(this.table, index, workers)
    else {
      if (index === 0 && search.states instanceof StateTable) search.states.each((low, high) => table.put(low, high))
      search.keep((low, high) => SharedTable.owner(low, high, workers) === index)
    }
    search.states = table
    this.table = table
  }

  private tally(end: Tally["end"]): Tally {
    if (end === "exhausted") this.explored.states.assertUnchanged()
    const { explored: { claims, properties, search } } = this
    const { bytes, depth, distinct, failure, finished, generated, waiting } = search
    const isFull = failure?.error instanceof Full
    const lengthOf = (number: number): number => number < 0 ? 0 : search.trail.to(number).length
    return {
      _tag: "Tally",
      end: isFull ? "full" : end,
      distinct,
      stored: search.states.size,
      generated: isFull ? search.generatedBefore : generated,
      depth,
      finished,
      waiting,
      bytes,
      covered: this.explored.counts().covered,
      isCut: search.isCut,
      findings: properties.map((_, at) => {
        const found = claims.findings[at]
        return found === undefined ? undefined : lengthOf(found.number) + (found.event === undefined ? 0 : 1)
      }),
      failure: failure === undefined || isFull ? undefined : lengthOf(failure.number)
    }
  }

  private found(property: number): Answer {
    const { claims, search, space } = this.explored
    const { event, number, thrown } = claims.findings[property]!
    const path = waypointsOf(pathTo(space, search, false, number, event))
    return { _tag: "Found", path, place: "", reason: thrown?.message }
  }

  private failed(): Answer {
    const { model, search, space } = this.explored
    const { error, number } = search.failure!
    const { cause, place: location } = error instanceof Thrown ? error : { cause: error, place: model }
    const path = number < 0 ? [] : waypointsOf(pathTo(space, search, false, number))
    return { _tag: "Found", path, place: location, reason: String(cause) }
  }
}
