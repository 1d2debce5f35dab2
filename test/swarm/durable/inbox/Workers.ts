/** Does the work of the orders at the hosts, and judges its changes and their receipts as they happen. */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { onceOn } from "../../../../src/durable/inbox/internal/once.js"
import type { Process } from "../../../../src/lab/testing/internal/Process.js"
import type { Cluster } from "../Cluster.js"
import type { Faults } from "../Faults.js"
import type { Finding } from "../Finding.js"
import type { Stage } from "../Setting.js"
import type { SharedStore } from "../SharedStore.js"
import { compensation, type Host, job, type Kind, kinds, signal } from "./application.js"
import type { Connections } from "./Connections.js"
import { countOf, describe, type Order, type Orders } from "./Orders.js"
import { Receipts, type Watcher } from "./Receipts.js"

const eventOf = (kind: Kind) => `inbox: ${kind.name} runs again after its change`

const lateAttempt = "inbox: an attempt wakes after its receipt was deleted"

export const rareEvents = [lateAttempt, ...kinds.filter(({ hasWork }) => hasWork).map(eventOf)]

const refusal = "a planted refusal"

export class Workers implements Watcher {
  readonly receipts: Receipts
  private onAttempt: ((process: Process, order: Order) => void) | undefined

  constructor(
    private readonly stage: Stage,
    private readonly scene: { readonly cluster: Cluster; readonly faults: Faults; readonly store: SharedStore },
    connections: Connections,
    private readonly orders: Orders
  ) {
    this.receipts = new Receipts(stage, connections, this)
  }

  at(process: Process): Pick<Host, "receipts" | "work"> {
    const { orders, scene: { faults }, stage: { count, draws, isHealed, setting: { tempo }, tell, violation } } = this
    const receipts = this.receipts.tableAt(process)
    const once = onceOn(Effect.succeed(receipts))
    const isUnlucky = (probability: number) => !isHealed() && draws.chance(probability)
    const pause = Effect.suspend(() => Effect.sleep(draws.size(1, isUnlucky(0.25) ? 20 * tempo : 100)))
    const mayRefuse = Effect.suspend(() => isUnlucky(0.1) ? Effect.fail(refusal) : Effect.void)
    const change = (id: string): Effect.Effect<void> =>
      once("change", Effect.all([this.receipts.change(process, id), pause, mayRefuse])).pipe(
        Effect.catch((error) => {
          if (error !== refusal) violation("once outlasts an outage", `${id} fails with ${error}`)
          return Effect.andThen(pause, change(id))
        })
      )
    const work = (id: string) =>
      Effect.gen({ self: this }, function*() {
        const order = orders.get(id)
        tell(`the work of ${id} begins at ${process.name}`)
        if (!order.isCommitted) violation("only a committed row takes effect", `the work of ${id} begins`)
        if (this.receipts.changes.includes(id)) count(eventOf(order.kind))
        order.attempts++
        faults.onStep(process.name)
        this.onAttempt?.(process, order)
        yield* change(id)
        yield* pause
        if (order.kind === job && isUnlucky(0.3)) return yield* Effect.fail("a planted failure")
        tell(`the work of ${id} ends at ${process.name}`)
        order.hasFinished = true
      })
    return { receipts, work }
  }

  /**
   * Places orders until an attempt begins, and pauses its host just before `once`. The host wakes when another one has finished the
   * work and the sweep has deleted the receipt. The other faults seldom last that long.
   */
  freeze(place: Effect.Effect<void>): Effect.Effect<void> {
    const { receipts, scene: { cluster, store }, stage: { count, draws, now, setting: { tempo }, tell } } = this
    return Effect.gen({ self: this }, function*() {
      const victims: Array<{ readonly node: string; readonly order: Order }> = []
      this.onAttempt = ({ name: node }, order) => {
        if (victims.length > 0 || order.kind === compensation || cluster.machine(node).status !== "running") return
        tell(`${node} freezes in the work of ${order.id}`)
        victims.push({ node, order })
        cluster.machine(node).pause()
      }
      const placing = yield* Effect.forkChild(Effect.gen(function*() {
        while (victims.length === 0) yield* Effect.andThen(place, Effect.sleep(tempo))
      }))
      while (victims.length === 0) yield* Effect.sleep(tempo)
      const { node, order } = victims[0]!
      const isSwept = () => order.hasFinished && !receipts.stored.flat().includes(order.id)
      const latest = now() + 60 * tempo
      while (!isSwept() && now() < latest) yield* Effect.sleep(tempo)
      if (isSwept()) count(lateAttempt)
      // the attempt gets further if its host does not learn at once that it was replaced
      store.cutOff.add(node)
      cluster.machine(node).resume()
      yield* Effect.sleep(draws.pick([0, tempo]))
      store.cutOff.delete(node)
      yield* Fiber.await(placing)
    })
  }

  onChange(id: string): void {
    const { orders, receipts, stage: { tell, violation } } = this
    const order = orders.get(id)
    const count = countOf(id, receipts.changes)
    tell(`the change of ${id} commits`)
    if (count > order.changes.most) {
      violation("work changes the tables once", `${describe(order)} makes change ${count}`)
    }
  }

  onDeletion(id: string): void {
    const { orders, stage: { tell, violation } } = this
    const order = orders.get(id)
    tell(`the receipt of ${id} is deleted`)
    const canRun = !order.hasFinished || order.kind === compensation
    if (canRun && !order.mayBeForgotten) {
      violation("a receipt stays while its work can run", `${describe(order)} loses it`)
    }
  }

  /** The receipts that must still go. */
  *leftovers(): Iterable<Finding> {
    for (const changes of this.receipts.stored) {
      const isKept = changes.map((id) => this.orders.get(id))
        .some(({ hasLostRow, kind }) => kind === compensation || (kind === signal && hasLostRow))
      if (!isKept) yield ["receipts are deleted", `that of ${changes.join(", ")} remains`]
    }
  }
}
