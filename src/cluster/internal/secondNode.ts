/** Recognizes a node that a hot reload starts while the former one still runs. It only explains, and refuses nothing. */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { resolve } from "node:path"
import * as ObservedLog from "../../fibers/ObservedLog.js"
import { formatAddress } from "../input/address.js"
import { describeDatabase, type Plan } from "./settings/plan.js"

/** What a node uses alone, in the words of a message. */
type Resources = ReadonlyArray<string>

/** A reload may evaluate this module again, so the process keeps the list. */
const key = Symbol.for("synod/runningNodes")

const running = (): Set<Resources> => (globalThis as { [key]?: Set<Resources> })[key] ??= new Set()

const registered = new WeakMap<Plan, Resources>()

const resourcesOf = ({ hasFreshName, hasNoFolder, http, id, store, tcp }: Plan): Resources => [
  ...store._tag === "Postgres"
    ? [hasFreshName ? describeDatabase(store) : `the name ${id} in ${describeDatabase(store)}`]
    : hasNoFolder
    ? []
    : [`the folder ${resolve(store.data)}`],
  ...[tcp?.listen, http?.address].flatMap((one) => one && one.port !== 0 ? `the address ${formatAddress(one)}` : [])
]

/** Returns the cause and the remedy if another node of this process uses the store or a port of this one. */
export const secondNode = (plan: Plan): string | undefined => {
  const others = [...running()].filter((one) => one !== registered.get(plan)).flat()
  const shared = resourcesOf(plan).find((resource) => others.includes(resource))
  return shared && `This is a second node in one process: the first still uses ${shared}. After a hot reload, wait ` +
      "for `dispose` of the former runtime before you build the next, or keep one runtime on globalThis, or " +
      "restart the process at each save"
}

/** Lists a node until the Scope closes. On PostgreSQL a second node starts, and the first goes on with its old code. */
export const register = (plan: Plan): Effect.Effect<void, never, Scope.Scope> =>
  Effect.gen(function*() {
    const resources = resourcesOf(plan)
    if (resources.length === 0) return
    const problem = plan.hasFreshName ? secondNode(plan) : undefined
    if (problem !== undefined) yield* ObservedLog.warning(`synod: ${problem}`)
    registered.set(plan, resources)
    yield* Effect.acquireRelease(
      Effect.sync(() => running().add(resources)),
      (all) => Effect.sync(() => all.delete(resources))
    )
  })
