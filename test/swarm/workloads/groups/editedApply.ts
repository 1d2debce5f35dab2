/**
 * A deploy of another `apply` without a new version. A refactoring reaches all nodes. An edit that changes the state reaches one, and is
 * rolled back.
 *
 * Laws: no caller gets a result of the edit. In the end each node serves, and has the result that each caller was told.
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { machine } from "../../../../src/services/consensus/ReplicatedStateMachine.js"
import type { Workload } from "../../Workload.js"
import { callers } from "../callers.js"
import { Fleet } from "./Fleet.js"
import { type AnyMachine, drawReplicas, type OwnReplica, running } from "./ownReplica.js"

type Deposits = ReadonlyArray<number>

const releaseOf = (apply: (all: Deposits, amount: number) => readonly [Deposits, number]) =>
  machine("deposits", {
    command: Schema.Int,
    result: Schema.Int,
    state: Schema.Array(Schema.Int),
    initial: [],
    apply
  }) as AnyMachine

/** The result is the number of the deposit. */
const releases = {
  first: releaseOf((all, amount) => [[...all, amount], all.length + 1]),
  refactored: releaseOf((before, deposit) => {
    const after = before.concat(deposit)
    return [after, after.length]
  }),
  edited: releaseOf((all, amount) => [[...all, -amount], -all.length - 1])
}

export const editedApply: Workload = {
  name: "edited apply",
  rareEvents: [],
  isPassive: true,
  fits: () => true,
  draw: (run, use) =>
    Effect.sync(() => {
      const { draws } = run
      const next = draws.pick(["edited", "edited", "refactored"] as const)
      const layerOf = drawReplicas(run, next === "edited" ? /`apply`|decided a batch in another way/ : /^$/)
      const fleet = new Fleet<keyof typeof releases, OwnReplica>(
        run,
        ["first", "first", "first"],
        (release, node, nodes) => layerOf(releases[release], node, nodes)
      )
      const confirmed = new Map<number, number>()
      let amounts = 0
      const deposit = Effect.ignore(Effect.gen(function*() {
        const amount = ++amounts
        const number = (yield* (yield* running).propose(amount)) as number // see `releaseOf`
        if (number < 0) run.violation("no caller gets a result of the edit", `${amount} has given ${number}`)
        else confirmed.set(amount, number)
      }))
      const reached = next === "edited" ? [draws.pick(fleet.names)] : fleet.names
      const deploy = Effect.delay(fleet.deploy(next, 4, reached), draws.between(0, 10 * run.configuration.tempo))
      const changed = (all: unknown) => {
        const found = [...confirmed].find(([amount, number]) => (all as Deposits)[number - 1] !== amount)
        return found && `deposit ${found[1]} was ${found[0]}, and the state is ${JSON.stringify(all)}`
      }
      return use(fleet.plan({
        clients: (at) => {
          const calls = callers(run, 2, (own) => at(own.pick(fleet.names), deposit))
          return Effect.all([calls, deploy], { concurrency: 2, discard: true })
        },
        settle: (at) =>
          Effect.andThen(
            fleet.deploy("first", 0, reached),
            fleet.require(at, "no confirmed result changes", () => Effect.flatMap(running, ({ read }) => read(changed)))
          )
      }))
    })
}
