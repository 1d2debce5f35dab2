/**
 * Counts the messages of each type of actor, and times a sample of them. The handlers of a system are wrapped only while
 * somebody reads these meters.
 *
 * A timed message costs two readings of the clock, and wakes the fiber if its handler returns an Effect. So the gaps
 * between samples grow with the rate of messages. They are random, because a fixed gap could always hit the same tag.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Prng from "../../core/Prng.js"
import { threaded } from "./behavior.js"
import type { Cell } from "./Cell.js"
import type { Children } from "./Children.js"
import { Answered } from "./Envelope.js"
import { type Handler, Table } from "./Handlers.js"
import type { Tagged } from "./types.js"

/** Maximum number of types with a label of their own. All further ones share a label. */
const maxTypes = 100

/** The number of samples of one type between two readings, at a steady rate. The gap doubles after each such number. */
const samplesPerReading = 256

export interface Reading {
  readonly messages: number
  /** The durations of the sampled handlers that have ended. */
  readonly seconds: ReadonlyArray<number>
}

export class Meter {
  /** The wrappers of the tables that many actors share. */
  readonly sharedTables = new WeakMap<Table, Table>()
  private messages = 0
  private samples = 0
  private seconds: Array<number> = []
  /** The mean distance between two samples, in messages. */
  private gap = 1
  private untilSample = 1
  private readonly prng = Prng.make(0, "meter")

  constructor(private readonly now: () => number) {}

  handle(handler: Handler, state: unknown, message: unknown): unknown {
    this.messages++
    return --this.untilSample > 0 ? handler(state, message) : this.sample(handler, state, message)
  }

  /** Returns what has happened since the last reading. */
  read(): Reading {
    const { messages, seconds } = this
    this.messages = 0
    this.samples = 0
    this.seconds = []
    this.setGap(Math.max(1, Math.ceil(messages / samplesPerReading)))
    return { messages, seconds }
  }

  private setGap(gap: number): void {
    this.gap = gap
    this.untilSample = 1 + this.prng.below(2 * gap - 1)
  }

  private sample(handler: Handler, state: unknown, message: unknown): unknown {
    this.setGap(++this.samples % samplesPerReading === 0 ? 2 * this.gap : this.gap)
    const began = this.now()
    const record = (): void => {
      this.seconds.push((this.now() - began) / 1_000)
    }

    let result: unknown
    try {
      result = handler(state, message)
    } catch (defect) {
      record()
      throw defect
    }
    // an `Answered` also has the type id of an Effect
    if (Effect.isEffect(result) && !(result instanceof Answered) && !Exit.isExit(result)) {
      return Effect.ensuring(result, Effect.sync(record))
    }
    record()
    return result
  }
}

class MeteredTable extends Table {
  private readonly handler: Handler

  constructor(readonly plain: Table, meter: Meter) {
    super({})
    // a handler is found by the tag of its message
    this.handler = (state, message) => meter.handle(plain.find((message as Tagged)._tag)!, state, message)
  }

  override find(tag: string): Handler | undefined {
    return this.plain.find(tag) === undefined ? undefined : this.handler
  }
}

export class Meters {
  readonly byType = new Map<string, Meter>()

  constructor(private readonly now: () => number) {}

  /** Returns undefined for Synod's own actors. */
  of({ definition: { isInternal, name = "" } }: Cell): Meter | undefined {
    if (isInternal === true) return undefined
    const type = this.byType.size < maxTypes || this.byType.has(name) ? name : "(other)"
    return this.byType.getOrInsertComputed(type, () => new Meter(this.now))
  }

  /** The handlers of a proxy only pass messages on to its thread, so their time says nothing. */
  wrap(cell: Cell, table: Table): Table {
    const meter = this.of(cell)
    if (meter === undefined || threaded.has(cell.definition)) return table
    if (typeof cell.definition.handlers === "function") return new MeteredTable(table, meter)
    return meter.sharedTables.getOrInsertComputed(table, () => new MeteredTable(table, meter))
  }
}

export const unwrap = (table: Table): Table => table instanceof MeteredTable ? table.plain : table

/** Visits the actors of these lists, and all their descendants. */
export const forEachCell = (forests: Iterable<Children<Cell>>, visit: (cell: Cell) => void): void => {
  const lists = [...forests]
  for (let list = lists.pop(); list !== undefined; list = lists.pop()) {
    for (let cell = list.youngest; cell !== undefined; cell = cell.elder) {
      visit(cell)
      if (cell.children !== undefined) lists.push(cell.children)
    }
  }
}
