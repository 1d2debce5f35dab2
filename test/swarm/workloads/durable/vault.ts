/** A durable actor that lists credits. Version 1 counts euros and version 2 cents, under the same Schemas. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Actor from "../../../../src/actor/Actor.js"
import * as DurableActor from "../../../../src/durable/actors/DurableActor.js"
import type { Run } from "../../Workload.js"

export const ways = ["send", "reminder", "job"] as const

/** Each credit is worth as many euros as its number says. */
const credit = { number: Schema.Int, amount: Schema.Int }

export class Grant extends Actor.Request("Grant", {
  payload: { number: Schema.Int, way: Schema.Literals(ways), to: Schema.String, millis: Schema.Int },
  success: Schema.Void
}) {}
export class Credit extends Actor.Message("Credit", credit) {}
export class Fetch extends Actor.Message("Fetch", credit) {}
class Wake extends Actor.Message("Wake") {}

const State = Schema.Array(Schema.Struct(credit))
export type Entry = typeof State.Type[number]

export const singleton = "keeper"

export const unitOf = (version: number): number => version === 1 ? 1 : 100

export interface Surroundings {
  /** The credits whose handlers and jobs crash. */
  readonly broken: Set<number>
  /** The nodes at which the singleton holds its resource. */
  readonly keepers: Set<{ readonly node: string }>
}

const options = {
  messages: [Grant, Credit],
  private: [Wake],
  jobs: [Fetch],
  state: State,
  initial: () => [],
  singletons: [singleton],
  onWake: () => new Wake()
} as const

const inCents = ({ amount, number }: Entry): Entry => ({ number, amount: 100 * amount })

export const vaultOf = (run: Run, { broken, keepers }: Surroundings, version: number, node: string) => {
  const first = DurableActor.make("Vault", options)
  const Vault = version === 1 ? first : DurableActor.make("Vault", {
    ...options,
    version,
    migration: {
      from: first,
      state: (all) => all.map(inCents),
      message: (message) => {
        if (message._tag === "Grant" || message._tag === "Wake") return message
        run.count("upkeep: a message is migrated")
        return message._tag === "Credit" ? new Credit(inCents(message)) : new Fetch(inCents(message))
      }
    }
  })
  return Vault.on((self) => {
    let [isAwake, stumbles] = [false, run.draws.chance(0.15)]
    const begin = () => isAwake || run.violation("onWake comes first", `${self.id} at ${node}`)
    return {
      Wake: (all) =>
        Effect.gen(function*() {
          const keeper = { node }
          if (self.id === singleton) {
            yield* Effect.acquireRelease(
              Effect.sync(() => keepers.add(keeper)),
              () => Effect.sync(() => keepers.delete(keeper))
            )
          }
          isAwake = !stumbles
          stumbles = false
          if (isAwake) {
            return all
          }
          run.count("upkeep: onWake crashes")
          return yield* Effect.die(new Error("a planted crash"))
        }),
      Grant: (all, { millis, number, to, way }) => {
        const entry = { number, amount: number * unitOf(version) }
        begin()
        if (way === "send") self.send(Vault, to, new Credit(entry))
        else if (way === "job") self.run(new Fetch(entry))
        else self.remind(`${number}`, { after: millis }, new Credit(entry))
        return Actor.reply(undefined, all)
      },
      Credit: (all, { amount, number }) => {
        begin()
        if (broken.has(number)) throw new Error("a planted crash")
        return [...all, { number, amount }]
      }
    }
  }, {
    Fetch: ({ amount, number }) =>
      broken.has(number)
        ? Effect.fail("a planted failure")
        : Effect.as(Effect.sleep(run.configuration.tempo), new Credit({ number, amount }))
  })
}
