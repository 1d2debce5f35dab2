/** The laws of virtual actors that need a calm cluster. A run ends with one of these experiments. */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { windows } from "../../../../src/actor/internal/remote/Link.js"
import * as DurableActors from "../../../../src/durable/actors/DurableActors.js"
import { together } from "../../workloads/callers.js"
import type { Cluster } from "../Cluster.js"
import type { Stage } from "../Setting.js"
import type { SharedStore } from "../SharedStore.js"
import type { Application } from "./Application.js"
import { type Design, manyPartitions } from "./design.js"
import type { Fleet } from "./Fleet.js"
import { type History, nameOf } from "./History.js"

export interface Scene {
  readonly stage: Stage
  readonly design: Design
  readonly cluster: Cluster
  readonly store: SharedStore
  readonly fleet: Fleet
  readonly history: History
  readonly application: Application
  /** Waits until all nodes are ready, and no partition moves any more. */
  readonly calm: Effect.Effect<void>
}

/** Asks some actors at once, and returns the node of each that has answered in time. */
export const locate = (
  { application, fleet }: Scene,
  node: string,
  actors: ReadonlyArray<string>,
  timeout: number
): Effect.Effect<ReadonlyMap<string, string | undefined>> => {
  const ask = (actor: string) =>
    Effect.map(fleet.at(node, application.ask(`probe at ${node}`, actor, timeout)), (host) => [actor, host] as const)
  return Effect.map(Effect.forEach(actors, ask, { concurrency: "unbounded" }), (pairs) => new Map(pairs))
}

export const silentIn = (hosts: ReadonlyMap<string, string | undefined>): string | undefined =>
  hosts.keys().find((actor) => hosts.get(actor) === undefined)

const storeCalls = (scene: Scene) =>
  Effect.gen(function*() {
    const { cluster, design: { actors }, stage: { draws, setting: { tempo }, violation }, store } = scene
    const callsDuring = (work: Effect.Effect<unknown>) =>
      Effect.suspend(() => {
        const before = store.calls
        return Effect.map(together([work, Effect.sleep(4 * tempo)]), () => store.calls - before)
      })
    const asks = Array.from({ length: 30 }, (_, i) => {
      const actor = i % 2 === 0 ? draws.pick(actors) : `Player/new${i}`
      return Effect.delay(locate(scene, draws.pick(cluster.names), [actor], tempo), i * tempo / 10)
    })
    const idle = yield* callsDuring(Effect.void)
    const busy = yield* callsDuring(together(asks))
    // a window may have one more periodic call of each kind from each node
    if (busy <= idle + 2 * cluster.names.length) return
    violation("no message touches the store", `30 asks took ${busy} calls, and the same time without them ${idle}`)
  })

const blockedId = (scene: Scene) =>
  Effect.gen(function*() {
    const { application, cluster, design, fleet, stage: { draws, eventually, setting: { tempo }, violation } } = scene
    const node = draws.pick(cluster.names)
    const actor = application.blocked = "Player/blocked"
    const { capacity } = application.mailboxOf(actor)
    const bound = 2 * capacity + Math.max(capacity, windows.leastWindow)
    const told: Array<{ readonly deadLetter: unknown }> = []
    const tell = Effect.map(application.tell("flood", actor), (message) => told.push(message))
    const flood = yield* Effect.forkChild(fleet.at(node, Effect.replicateEffect(tell, capacity > 8 ? 20 : bound + 20)))

    yield* Effect.sleep(2 * tempo)
    const silent = silentIn(yield* locate(scene, node, design.actors, tempo))
    if (silent !== undefined) violation("an id delays no other", `${silent} has not answered beside ${actor}`)
    const kept = told.filter(({ deadLetter }) => deadLetter === undefined).length
    if (kept > bound) violation("each buffer is bounded", `${kept} messages wait for a mailbox of ${capacity}`)
    application.blocked = undefined
    yield* eventually("senders go on", Effect.as(Fiber.join(flood), undefined))
  })

const deadHost = (scene: Scene) =>
  Effect.gen(function*() {
    const { application, cluster, design, fleet, history, stage: { draws, now, setting: { tempo }, violation } } = scene
    const victim = draws.pick(fleet.hosts)
    const node = draws.pick(cluster.names.filter((name) => name !== victim))
    const before = yield* locate(scene, node, design.actors, tempo)
    const lost = design.actors.filter((actor) => before.get(actor) === victim)
    const recover = history.openFaults()
    const killedAt = now()
    cluster.machine(victim).kill()

    yield* Effect.sleep(draws.size(1, 3 * tempo))
    const tells = lost.map((actor) => Effect.replicateEffect(application.tell("mourner", actor), 12))
    const beganAt = now()
    yield* fleet.at(node, Effect.all(tells))
    if (now() - beganAt > tempo) violation("an id delays no other", `tells to ${victim} took ${now() - beganAt} ms`)
    const silent = silentIn(yield* locate(scene, node, design.actors.filter((actor) => !lost.includes(actor)), tempo))
    if (silent !== undefined) violation("an id delays no other", `${silent} has not answered after ${victim} died`)

    // this is 4 seconds at the default `lostAfter`, and Raft may first need an election
    const bound = (design.ground === "shared store" ? 6.4 : 10) * tempo
    yield* Effect.sleep(Math.max(0, killedAt + bound - now()))
    const late = silentIn(yield* locate(scene, node, lost, tempo))
    if (late !== undefined) violation("the ids of a dead host move", `${late} is silent after ${bound} ms`)
    cluster.revive(victim)
    yield* scene.calm
    recover()
  })

/** Its messages and writes are under way when it freezes. `History` judges what they do when it thaws. */
const frozenHost = (scene: Scene) =>
  Effect.gen(function*() {
    const { application, cluster, design: { actors, ground }, fleet, history, stage: { draws, setting: { tempo } } } =
      scene
    const [host] = (yield* locate(scene, fleet.hosts[0]!, [draws.pick(actors)], tempo)).values()
    const victim = host ?? fleet.hosts[0]!
    const node = draws.pick(cluster.names.filter((name) => name !== victim))
    const tellAll = fleet.at(node, Effect.forEach(actors, (actor) => application.tell("visitor", actor)))
    const recover = history.openFaults()
    application.isWriting = true
    yield* Effect.andThen(tellAll, Effect.sleep(tempo / 10))
    cluster.machine(victim).pause()

    yield* Effect.replicateEffect(Effect.andThen(tellAll, Effect.sleep(3 * tempo)), draws.pick([1, 2, 3, 3, 4]))
    cluster.machine(victim).resume()
    application.isWriting = false
    yield* scene.calm
    recover()
    for (const actor of ground === "ClusterNode" ? actors : []) {
      const writer = yield* fleet.writerOf(actor)
      if (writer !== undefined) history.onLastWrite(history.activations[Number(writer)]!)
    }
  })

/** The new host may be unable to serve for a while. The ids must then stay where they are, and answer. */
const join = (scene: Scene) =>
  Effect.gen(function*() {
    const { cluster, design: { actors, ground }, fleet, history, stage, store } = scene
    const { count, draws, setting: { partitions, tempo }, violation } = stage
    const node = draws.pick(cluster.names)
    const before = yield* locate(scene, node, actors, tempo)
    const { owners } = (yield* fleet.placement())! // the cluster is calm
    const known = history.activations.length
    const joiner = yield* fleet.join

    const probe = Effect.gen(function*() {
      const silent = silentIn(yield* Effect.delay(locate(scene, node, actors, 4 * tempo), tempo / 2))
      if (silent !== undefined) violation("an id delays no other", `${silent} has not answered, as ${joiner} joined`)
      if ((yield* fleet.placement())?.owners.includes(joiner) !== true) return
      const health = yield* fleet.at(joiner, DurableActors.health)
      if (health?.isReady !== true) violation("ids move once the new node is ready", `${joiner}: ${health?.problems}`)
    })
    if (draws.chance(0.5)) {
      count("a host joins before it can serve")
      const from = ground === "shared store" && draws.chance(0.3) ? "the store" : "the other nodes"
      const others = [...cluster.nodes.values()].filter(({ name }) => name !== joiner)
      if (from === "the store") store.cutOff.add(joiner)
      else yield* cluster.network.cut(cluster.nodes.get(joiner)!, others)
      yield* Effect.replicateEffect(probe, draws.between(2, 20))
      if ((yield* fleet.placement())?.owners.includes(joiner) === true) {
        violation("ids move once the new node is ready", `${joiner} has partitions, and is cut off from ${from}`)
      }
      store.cutOff.delete(joiner)
      yield* cluster.network.heal
    }
    yield* Effect.raceFirst(scene.calm, Effect.forever(probe))

    const stray = history.activations.slice(known).find(({ actor, process: { name } }) =>
      before.has(actor) && name !== joiner && name !== before.get(actor)
    )
    if (stray !== undefined) violation("a join moves ids only to the new node", `${nameOf(stray)}, as ${joiner} joined`)
    if (partitions < manyPartitions) return

    // no set of our names deviates by more than 3.75 standard deviations
    count("the share of a new host is judged")
    const moved = (yield* fleet.placement())!.owners.filter((owner, i) => owner !== owners[i]).length
    const share = 1 / fleet.hosts.length
    if (moved > 0 && Math.abs(moved - share * partitions) <= 4 * Math.sqrt(partitions * share * (1 - share))) return
    violation("a join moves about 1/n of the ids", `${moved} of ${partitions} partitions, for n = ${1 / share}`)
  })

export const rareEvents = ["a host joins before it can serve", "the share of a new host is judged"]

export const experiments = {
  "the calls of the store are counted": { run: storeCalls, fits: ({ design }: Scene) => design.voters.length === 0 },
  "a blocked id is flooded": { run: blockedId, fits: () => true },
  "a host dies in a calm cluster": { run: deadHost, fits: ({ fleet }: Scene) => fleet.hosts.length > 1 },
  "a host freezes in a calm cluster": { run: frozenHost, fits: ({ fleet }: Scene) => fleet.hosts.length > 1 },
  "a host joins a calm cluster": { run: join, fits: ({ fleet }: Scene) => fleet.canGrow }
}
