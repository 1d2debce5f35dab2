/**
 * The model of the inbox: the orders that the application has placed, and how often each may take effect. Without a restore that
 * is once for a committed order, and never for any other. A restore widens the bounds as far as the guide's table says.
 */
import type { Finding } from "../Finding.js"
import type { Kind } from "./application.js"

interface Bounds {
  least: number
  most: number
}

export interface Order {
  readonly id: string
  readonly kind: Kind
  readonly ledger: string
  /** The ids of its rows. */
  readonly rows: ReadonlyArray<string>
  /** The orders that must reach its ledger before it. */
  readonly after: ReadonlyArray<Order>
  isCommitted: boolean
  /** How often its row arrives. */
  arrivals: Bounds
  /** How often its work changes the application's table. */
  changes: Bounds
  /** How many attempts at its work have begun, and whether one has returned. */
  attempts: number
  hasFinished: boolean
  /** Whether a restore may have taken its work out of Synod's data. */
  mayBeForgotten: boolean
  /** Whether a restore has lost one of its rows, so that its execution may wait for a signal for good. */
  hasLostRow: boolean
}

/** What the application's database holds at one moment. */
export interface Tables {
  /** The ids of the committed rows of the inbox. */
  readonly rows: ReadonlySet<string>
  readonly changes: ReadonlyArray<string>
  /** The orders whose changes have a receipt. */
  readonly receipts: ReadonlySet<string>
}

export const restores = ["one database", "only Synod's data", "only the tables"] as const

export type Restore = (typeof restores)[number]

const exactly = (count: number): Bounds => ({ least: count, most: count })

export const countOf = (id: string, all: ReadonlyArray<string>): number => all.filter((one) => one === id).length

export const describe = ({ id, kind }: Order): string => `${id}, which is ${kind.name},`

const waitsIn = ({ rows }: Tables, order: Order): boolean => order.rows.some((row) => rows.has(row))

/** An order and the tables, at the backup and before the restore. */
interface Moments {
  readonly earlier: Order
  readonly backup: Tables
  readonly latest: Tables
}

const rules: Record<Restore, (order: Order, moments: Moments) => void> = {
  "one database": (order, { earlier }) => void Object.assign(order, earlier),

  "only Synod's data": (order, { backup, earlier, latest }) => {
    const wasChanged = latest.changes.includes(order.id)
    // the rows that were taken since the backup are lost
    const isLost = order.rows.some((row) => (!earlier.isCommitted || backup.rows.has(row)) && !latest.rows.has(row))
    if (isLost) order.arrivals.least = order.changes.least = 0
    order.hasLostRow ||= isLost
    // so is an interruption, without which the work runs
    if (order.kind.workflow !== undefined && !order.kind.hasWork && order.isCommitted) order.changes.most = 1
    // work that the backup lacks begins anew, and no receipt knows it
    order.mayBeForgotten = earlier.attempts === 0
    const hadReceipt = backup.receipts.has(order.id) || !backup.changes.includes(order.id)
    const hasLostReceipt = hadReceipt && !latest.receipts.has(order.id)
    if (wasChanged && (order.mayBeForgotten || hasLostReceipt)) order.changes.most++
  },

  "only the tables": (order, { backup, earlier, latest }) => {
    // the rows that were waiting at the backup take effect again
    if (waitsIn(backup, order)) {
      order.arrivals.most++
      if (order.kind.workflow === undefined && order.kind.hasWork) order.changes.most++
    }
    if (!earlier.isCommitted && waitsIn(latest, order)) order.arrivals.least = order.changes.least = 0
    if (!backup.changes.includes(order.id) && latest.changes.includes(order.id)) order.changes.least = 0
  }
}

export class Orders {
  private readonly byId = new Map<string, Order>()

  get all(): ReadonlyArray<Order> {
    return [...this.byId.values()]
  }

  get(id: string): Order {
    return this.byId.get(id)! // only rows of orders reach the nodes
  }

  /** Notes an order whose rows were just inserted. `siblings` are the earlier ones of its transaction. */
  add(given: Pick<Order, "id" | "kind" | "ledger" | "rows">, siblings: ReadonlyArray<Order>): Order {
    const earlier = [...this.all.filter(({ isCommitted }) => isCommitted), ...siblings]
    const order = {
      ...given,
      after: earlier.filter(({ ledger }) => ledger === given.ledger),
      isCommitted: false,
      arrivals: exactly(0),
      changes: exactly(0),
      attempts: 0,
      hasFinished: false,
      mayBeForgotten: false,
      hasLostRow: false
    }
    this.byId.set(order.id, order)
    return order
  }

  commit(order: Order): void {
    order.isCommitted = true
    order.arrivals = exactly(order.kind.arrives === undefined ? 0 : 1)
    order.changes = exactly(order.kind.hasWork ? 1 : 0)
  }

  /** Call it when a backup begins. The result adapts the model to the restore of that backup. */
  mark(backup: Tables): (restore: Restore, latest: Tables) => void {
    const copies = new Map(this.all.map((order) => [order, { ...order }]))
    const unplaced = { isCommitted: false, attempts: 0, hasFinished: false }
    return (restore, latest) => {
      for (const order of this.all) {
        const earlier = copies.get(order) ?? { ...order, ...unplaced, arrivals: exactly(0), changes: exactly(0) }
        rules[restore](order, { earlier, backup, latest })
      }
    }
  }

  /** `arrived` has the ids that the ledgers and the dead letters show, and those of each ledger in their order. */
  *judge(arrived: ReadonlyArray<string>, changes: ReadonlyArray<string>): Iterable<Finding> {
    for (const order of this.all) {
      const [arrivals, count] = [countOf(order.id, arrived), countOf(order.id, changes)]
      if (arrivals < order.arrivals.least || arrivals > order.arrivals.most) {
        yield ["a committed row takes effect once", `${describe(order)} has arrived ${arrivals} times`]
      }
      if (count < order.changes.least || count > order.changes.most) {
        yield ["work changes the tables once", `${describe(order)} has made ${count} changes`]
      }
      if (arrivals === 0 || order.kind.arrives !== "at a ledger") continue
      const overtaken = order.after.find(({ id, kind }) =>
        kind.arrives === "at a ledger" && arrived.indexOf(id) > arrived.indexOf(order.id)
      )
      if (overtaken !== undefined) yield ["an actor gets its rows in order", `${order.id} precedes ${overtaken.id}`]
    }
  }
}
