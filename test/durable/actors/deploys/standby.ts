/** Counters of several types, for hosts that have only some of them. */
import { Effect, Schema } from "effect"
import * as present from "synod/durable"
import { nodeOf } from "synod/protocols/durable-actors/Types"
import { range, together } from "../stage.js"

export const wide = { partitions: 8 }

const calls = new WeakMap()

/** Each type has its own message, so that none looks like another one under a new name. */
export const typesOf = ({ Actor, DurableActor } = present) =>
  Object.fromEntries(["Loyalty", "Cart", "Coupon"].map((name) => {
    class Add extends Actor.Request(`AddTo${name}`, { success: Schema.Int }) {}
    const type = DurableActor.make(name, { messages: [Add], state: Schema.Int, initial: () => 0 }).on({
      [`AddTo${name}`]: (count) => Actor.reply(count + 1, count + 1)
    })
    const add = (id) => Effect.flatMap(DurableActor.ref(type, id), DurableActor.ask(new Add()))
    calls.set(type, add)
    return [name, type]
  }))

/** Adds 1 to 16 counters, and returns the different answers. */
export const addAll = (node, type) =>
  Effect.map(node.run(together(range(16), (id) => calls.get(type)(`${id}`))), (all) => [...new Set(all)])

export const health = (node) => node.run(present.DurableActors.health)

export const routesOf = (store) => Effect.map(store.coordinate([], []), ({ partitions }) => partitions)

export const ownersOf = (store) =>
  Effect.map(routesOf(store), (all) => [...new Set(all.map(({ owner }) => nodeOf(owner)))].toSorted())
