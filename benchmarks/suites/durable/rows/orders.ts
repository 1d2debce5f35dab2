/** The actors of the cases with an index. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { existsSync } from "node:fs"
import { join } from "node:path"
import { Actor, ActorArchive, DurableActor, DurableActors } from "synod"
import { layerOf, prepare } from "./stores.js"

class Ship extends Actor.Request("Ship", { payload: { city: Schema.String }, success: Schema.Void }) {}

export const Order = DurableActor.make("Order", {
  messages: [Ship],
  state: Schema.Struct({ city: Schema.String }),
  initial: () => ({ city: "" }),
  indexes: { city: { version: 1, value: (order) => order.city } }
}).on({ Ship: (_, { city }) => Actor.reply(undefined, { city }) })

const ship = (id: string, city: string) =>
  Effect.flatMap(DurableActor.ref(Order, id), (ref) => DurableActor.ask(ref, new Ship({ city })))

/** The number of orders in each city. */
export const matches = 50

export const cityOf = (id: number, actors: number): string => `city ${id % (actors / matches)}`

/** Returns the path of an archive of orders. Their steps take minutes, so all stores and later runs share it. */
export const archiveOf = async (actors: number, folder: string): Promise<string> => {
  const file = join(folder, `orders-${actors}.actors`)
  if (existsSync(file)) return file
  const { place, remove } = await prepare("in memory")
  const ids = Array.from({ length: actors }, (_, id) => id)
  await Effect.forEach(ids, (id) => ship(String(id), cityOf(id, actors)), { concurrency: 512, discard: true }).pipe(
    Effect.provide(DurableActors.layer([Order], { maxAwakeActors: 2_000, timeout: "1 minute" })),
    Effect.zipRight(ActorArchive.exportFile(file)),
    Effect.provide(layerOf("in memory", place)),
    Effect.runPromise
  ).finally(remove)
  return file
}
