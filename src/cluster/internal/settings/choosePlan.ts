/** From the options and the variables of a node to its plan, with the store that they mean. */
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import { hostname } from "node:os"
import { resolve } from "node:path"
import process from "node:process"
import { checkUntestedEffect } from "../../../actor/internal/untestedEffect.js"
import * as NodeId from "../../../core/NodeId.js"
import { problemsOfEnvFiles } from "../../input/envFiles.js"
import { harnessedNode, outsideOfBenchmark } from "../harnessed.js"
import { simulatedNode } from "../simulated.js"
import {
  checkFolder,
  describeFolder,
  hasActorStore,
  hasOnlyOtherServices,
  hasStore,
  requireStore
} from "../storeFolder.js"
import { unfinishedRestoreIn } from "../unfinishedRestore.js"
import { isReadByCaller, noHosts, noStoreIn, problemsOfOptions, withFreePort } from "./caller.js"
import { problemsOfNewPbft } from "./newCluster.js"
import { type Database, databaseOf, type Plan, planOf, sentenceOf } from "./plan.js"
import {
  defaults,
  InvalidSettings,
  type Name,
  names,
  type Settings,
  variableOf,
  type Variables,
  variables
} from "./settings.js"
import { StoreChoice } from "./StoreChoice.js"
import { asVariables, read, unreadIn, writtenIn } from "./written.js"

/** `chooseSchema` of `storeSchema.ts`, with the error that the layer has for an unreachable database. */
export type ChooseSchema<E> = (choice: StoreChoice, plan: Plan, database: Database) => Effect.Effect<Plan, E>

/** Reads the settings, and logs what they mean. The application may replace TCP, and the data folder. */
export const choosePlan = <E>(
  options: Settings,
  chooseSchema: ChooseSchema<E>,
  { hasOwnNetwork = false, hasOwnStorage = false } = {}
): Effect.Effect<Plan, InvalidSettings | E> =>
  Effect.gen(function*() {
    const simulated = yield* simulatedNode
    const harness = yield* harnessedNode
    if (harness !== undefined) {
      if (hasOwnStorage) return yield* refusal([outsideOfBenchmark("the option storage")])
      if (hasOwnNetwork) return yield* refusal([outsideOfBenchmark("the option network")])
      if (options.postgresUrl !== undefined) return yield* refusal([outsideOfBenchmark("the option postgresUrl")])
    }
    const placed = harness?.place(options) ?? options
    const plan = simulated === undefined
      ? yield* realPlan(placed, chooseSchema, { hasOwnNetwork, hasOwnStorage, isCaller: false })
      : planOf(options, {}, { simulated: simulated.name, peers: simulated.peers, joins: simulated.joins })
    if (plan instanceof InvalidSettings) return yield* plan
    if (simulated !== undefined && plan.algorithm === "pbft" && plan.store._tag === "Raft") {
      // a test has keys of its own, so its cluster needs no name
      const journals = simulated.storage.journals?.(NodeId.make(plan.id), []) ?? Effect.succeed([])
      if ((yield* Effect.orElseSucceed(journals, () => undefined))?.length === 0) {
        yield* refuse(problemsOfNewPbft(plan.store.nodes.length, undefined))
      }
    }
    const place = simulated !== undefined ? "the test's memory" : hasOwnStorage ? "the option storage" : undefined
    yield* Effect.logInfo(`synod: ${sentenceOf(plan, (folder) => place ?? resolve(folder))}`)
    return place === undefined ? plan : { ...plan, hasNoFolder: true }
  })

/** The same for a node that only calls durable actors. It opens no folder, and creates no store. */
export const chooseCallerPlan = <E>(
  options: Settings,
  chooseSchema: ChooseSchema<E>
): Effect.Effect<Plan, InvalidSettings | E> =>
  Effect.gen(function*() {
    if ((yield* harnessedNode) !== undefined) return yield* refusal([outsideOfBenchmark("ActorNode.layerCaller")])
    yield* refuse(problemsOfOptions(options))
    const simulated = yield* simulatedNode
    const plan = simulated === undefined
      ? yield* realPlan(options, chooseSchema, { hasOwnNetwork: false, hasOwnStorage: false, isCaller: true })
      : planOf(options, {}, { simulated: simulated.name, peers: simulated.peers, joins: simulated.joins }, true)
    if (plan instanceof InvalidSettings) return yield* plan
    const { id, store } = plan
    if (store._tag === "Single") return yield* refusal([noHosts])
    const place = store._tag === "Postgres" ? databaseOf(store) : `the cluster ${store.nodes.join(", ")}`
    yield* Effect.logInfo(`synod: ${id} only calls the actors on ${place}`)
    return { ...plan, hasNoFolder: true }
  })

const realPlan = <E>(
  options: Settings,
  chooseSchema: ChooseSchema<E>,
  { hasOwnNetwork, hasOwnStorage, isCaller }: Record<"hasOwnNetwork" | "hasOwnStorage" | "isCaller", boolean>
): Effect.Effect<Plan, InvalidSettings | E> =>
  Effect.gen(function*() {
    yield* checkUntestedEffect
    const all: Variables = (yield* harnessedNode) === undefined ? yield* variables : {}
    const needed = names.filter((name) => options[name] === undefined && (!isCaller || isReadByCaller(name)))
    const written = writtenIn(all, needed).map((one) => isCaller ? withFreePort(one) : one)
    const reading = read(written)
    const choice = new StoreChoice(reading)
    const place = { freshName: yield* freshName, hasOwnNetwork }
    const ofFiles = problemsOfEnvFiles(needed.filter((name) => isOfEnvironment(all, name)).map(variableOf))
    yield* refuse([...reading.problems, ...ofFiles])
    const meant = planOf(options, { ...unreadIn(all, names), ...asVariables(reading.texts) }, place, isCaller)
    if (meant instanceof InvalidSettings) return yield* meant
    if (written.some(({ hasOddName, name }) => name === "postgresUrl" && hasOddName) && hasStore(defaults.data)) {
      return yield* refusal([oddUrl()])
    }
    const { store } = meant
    if (isCaller && store._tag !== "Postgres") return meant
    const plan = hasOwnStorage
      ? meant
      : store._tag === "Postgres"
      ? yield* chooseSchema(choice, meant, store)
      : inFolder(choice, meant, store)
    if (plan.algorithm === "pbft" && store._tag === "Raft" && !hasOwnStorage && !hasStore(store.data)) {
      const isNamed = (options.cluster ?? reading.texts.cluster) !== undefined
      const problems = problemsOfNewPbft(store.nodes.length, isNamed ? undefined : "SYNOD_CLUSTER")
      for (const problem of problems) choice.problems.push(problem)
    }
    const forbiddenBy = plan.create === false ? reading.origins.create ?? "the option create" : undefined
    if (hasOwnStorage && forbiddenBy !== undefined) {
      return yield* refusal([`${forbiddenBy} has no effect on the option storage`])
    }
    yield* refuse(choice.problems)
    if (isCaller && plan.store._tag === "Postgres" && !plan.foundActors) return yield* refusal([noStoreIn(plan.store)])
    for (const warning of [...reading.warnings, ...choice.warnings]) yield* Effect.logWarning(`synod: ${warning}`)
    return { ...plan, forbiddenBy, ...plan.id === place.freshName && { hasFreshName: true } }
  })

const inFolder = (choice: StoreChoice, plan: Plan, store: Exclude<Plan["store"], Database>): Plan => {
  const { data } = store
  checkFolder(choice, { ...plan, data })
  const unfinished = unfinishedRestoreIn(data)
  if (unfinished !== undefined) choice.problems.push(unfinished)
  if (plan.create === false) {
    const canJoin = store._tag === "Raft" && plan.algorithm !== "pbft"
    requireStore(choice, data, {
      joins: store._tag === "Raft" && store.joins,
      joinSetting: canJoin ? "SYNOD_JOIN=true" : undefined
    })
  }
  const [foundActors, lacksActors] = [hasActorStore(data), hasOnlyOtherServices(data)]
  return { ...plan, foundActors, lacksActors }
}

/** False for a setting that another provider of `Config` has given. */
const isOfEnvironment = (all: Variables, name: Name): boolean => all[variableOf(name)] === process.env[variableOf(name)]

const oddUrl = () =>
  "SYNOD_POSTGRES_URL has a byte order mark or other text before its name, and " +
  `${describeFolder(defaults.data)} has a store. To use that store, remove the variable. To use the database, ` +
  "correct its name"

const refusal = (problems: ReadonlyArray<string>) => Effect.fail(new InvalidSettings({ problems }))

const refuse = (problems: ReadonlyArray<string>) => problems.length === 0 ? Effect.void : refusal(problems)

/** The id of the process keeps two names apart also if the program fixes the seed of Random. */
const freshName = Effect.map(
  Random.nextIntBetween(0, 36 ** 5),
  (drawn) => `${hostname().slice(0, 63)}-${(drawn + process.pid).toString(36)}`
)
