/**
 * Durable actors on each of the `stores`, at members and at nodes without a replica. `Appends` judges them: each call,
 * send, reminder and job takes effect once, a step is atomic and final, no read is stale, and events have no gap. `Rooms`
 * judges deletions, repeated reminders and a full store. After the healing everything arrives, and no send, job or
 * reminder is left.
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import * as ActorNode from "../../../../src/durable/actors/ActorNode.js"
import * as ActorStore from "../../../../src/durable/actors/ActorStore.js"
import * as DurableActor from "../../../../src/durable/actors/DurableActor.js"
import * as DurableActors from "../../../../src/durable/actors/DurableActors.js"
import type { ActorStoreService } from "../../../../src/durable/actors/internal/stores/types.js"
import { names } from "../../configuration.js"
import type { Draws } from "../../Draws.js"
import type { At, Run, Start, Workload } from "../../Workload.js"
import { callers, together } from "../callers.js"
import { atEachMember, visiting } from "../clients.js"
import { Appends, type Attempt } from "./Appends.js"
import { Append, effects, journalOf, Read } from "./journal.js"
import { rareEvents, Rooms } from "./Rooms.js"
import { drawStore } from "./stores.js"

type Node = DurableActors.DurableActors

const ids = ["p", "q", "r", "s"]
const reasons = ["Unreachable", "Overloaded", "OutboxFull", "Unsupported", "Deadline", "SessionExpired", "Full"]

/** Nothing deletes what an append stores, so all of them must fit into the quota. */
const maxAppendsInQuota = 50

const refTo = (id: string) =>
  Effect.flatMap(DurableActors.DurableActors, ({ env }) =>
    // the node's own release of the type
    DurableActor.ref<Append | Read, unknown, string>({
      name: "Journal",
      declared: env.types.get("Journal")!.type.declared
    }, id))

export const drawOptions = ({ allows, configuration: { tempo }, draws }: Run) => ({
  timeout: tempo * draws.size(3, 30),
  lostAfter: tempo * draws.size(2, 12),
  handoverTimeout: draws.size(1, 2 * tempo),
  sleepAfter: allows("sleeping actors") ? draws.size(1, 4 * tempo) : undefined,
  maxAwakeActors: allows("sleeping actors") ? draws.between(1, 3) : undefined,
  mailboxCapacity: allows("small mailboxes") ? draws.between(1, 4) : undefined,
  outboxCapacity: allows("small outboxes") ? draws.between(1, 3) : undefined,
  sessionLifetime: allows("short sessions") ? draws.size(tempo / 2, 4 * tempo) : undefined,
  maxRunningJobs: draws.between(1, 3)
} satisfies DurableActors.Options)

export const durable: Workload = {
  name: "durable actors",
  rareEvents: ["migration", "a job runs again", "a key is repeated", ...reasons, ...rareEvents].map((event) =>
    `durable: ${event}`
  ),
  // the Schemas of a type are one row
  excludes: ["small commands", "small messages"],
  quotaBytes: 40_000,
  hasReleases: true,
  fits: () => true,
  draw: (frame, use) =>
    Effect.sync(() => {
      const { allows, draws } = frame
      const guests = allows("nodes without a replica") ? ["g1", "g2"].slice(0, draws.between(1, 2)) : []
      const run: Run = { ...frame, members: () => [...frame.members(), ...guests] }
      const [appends, rooms] = [new Appends(run), new Rooms(run)]
      const { actorNodeOf, actorsOf } = drawActors(run, appends, rooms, guests)
      const stored = () => {
        const storeOf = drawStore(frame)
        return (start: Start) => Layer.provide(actorsOf(start), storeOf(start.node))
      }
      const subscriber = { last: 0 }
      if (guests.length > 0) run.used("nodes without a replica")
      return use<Node>({
        layer: actorNodeOf ?? stored(),
        guests: {
          names: guests,
          layer: (start) =>
            Layer.provide(actorsOf(start), ActorStore.layerRemote({ node: start.node, replicas: names }))
        },
        clients: (at) =>
          Effect.andThen(
            Effect.forkScoped(visiting(run, at, () => subscribe(run, appends, subscriber))),
            clients(run, at, appends, rooms)
          ),
        settle: (at) => settle(run, at, appends, rooms, subscriber),
        judge: () => {}
      })
    })
}

/** Returns the actors of each node. If there are guests, either they or the members may only call. */
const drawActors = (run: Run, appends: Appends, rooms: Rooms, guests: ReadonlyArray<string>) => {
  const { allows, configuration: { tempo }, draws } = run
  const options = drawOptions(run)
  const jobKeys = new Map<string, string>()
  const onlyCall = guests.length === 0 ? "none" : draws.pick(["none", "members", "guests"])
  /** Between a step and its commit, the owner loses its partitions, or the caller is cut off until it is forgotten. */
  const onStep = (node: string) => (name: string) => {
    const caller = appends.attempts.find(({ request }) => request.name === name)?.node ?? node
    if (options.sessionLifetime !== undefined && caller !== node && draws.chance(0.1)) {
      return run.strike(caller, "isolation", 2 * options.sessionLifetime + draws.size(1, options.lostAfter))
    }
    if (!allows("long faults") || !draws.chance(0.1)) return
    run.strike(node, draws.pick(["pause", "isolation"]), options.lostAfter + draws.size(2, 12) * tempo)
  }
  /** An owner pauses just before a commit, and sends it when it has lost its partitions. Only the fence can stop that. */
  const pauses = draws.fork("pauses before commits")
  const pausing = Layer.effect(
    ActorStore.ActorStore,
    Effect.map(ActorStore.ActorStore, (store): ActorStoreService => ({
      ...store,
      commit: (batches, identity) =>
        Effect.suspend(() => {
          const hasStep = batches.some(({ writes }) => writes.some(({ table }) => table === "events"))
          if (!hasStep || !allows("long faults") || !pauses.chance(0.1)) return store.commit(batches, identity)
          run.strike(store.node, "pause", 2 * options.lostAfter + pauses.size(2, 12) * tempo)
          return Effect.delay(store.commit(batches, identity), 2)
        })
    }))
  )
  const typesOf = ({ node, release }: Start) => [journalOf(run, release, jobKeys, onStep(node)), rooms.type]
  const partitions = onlyCall === "members" ? undefined : drawActorNode(run)
  return {
    actorsOf: (start: Start) =>
      onlyCall === (guests.includes(start.node) ? "guests" : "members")
        ? DurableActors.layerCaller(typesOf(start), options)
        : Layer.provide(DurableActors.layer(typesOf(start), options), Layer.fresh(pausing)),
    actorNodeOf: partitions === undefined
      ? undefined
      : (start: Start) => ActorNode.layer(typesOf(start), { ...options, partitions })
  }
}

/**
 * Returns the number of partitions, if the members run `ActorNode.layer` on their `ClusterNode`. That layer keeps its store
 * on disk, where no quota applies, unless the algorithm is PBFT.
 */
const drawActorNode = ({ configuration: { foundation, isOnNode, options }, draws, used }: Run): number | undefined => {
  const own = draws.fork("actor node")
  if (isOnNode !== true || (options.maxStateBytes !== undefined && foundation !== "pbft") || own.chance(0.2)) {
    return undefined
  }
  used("actor node")
  return own.between(1, 4)
}

const clients = (run: Run, at: At<Node>, appends: Appends, rooms: Rooms): Effect.Effect<void> => {
  const hasQuota = run.configuration.options.maxStateBytes !== undefined
  const apart = (name: string): Run => ({ ...run, draws: run.draws.fork(name) })
  return together([
    callers(run, run.draws.between(2, 5), (draws) => {
      const id = draws.pick(ids)
      const count = run.allows("bursts") && draws.chance(0.15) ? draws.between(2, 8) : 1
      if (draws.chance(0.25) || (hasQuota && appends.attempts.length + count > maxAppendsInQuota)) {
        return at(draws.pick(run.members()), Effect.ignore(read(appends, id)))
      }
      if (count > 1) run.used("bursts")
      const wanted = draws.pick(effects.filter((effect) => effect === "none" || run.allows(`durable ${effect}`)))
      return together(Effect.replicate(append(run, at, appends, draws, id, wanted), count))
    }),
    callers(
      apart("rooms"),
      run.allows("durable deletion") ? 2 : 0,
      (draws, caller) => at(draws.pick(run.members()), rooms.visit(`room ${caller}`, draws))
    ),
    callers(apart("luggage"), hasQuota ? 1 : 0, (draws) => rooms.flood(at, draws))
  ])
}

const read = (appends: Appends, id: string) =>
  Effect.gen(function*() {
    const least = appends.lengthOf(id)
    const list = yield* DurableActor.ask(yield* refTo(id), new Read())
    appends.read(id, list, least)
    return list
  })

const append = (run: Run, at: At<Node>, appends: Appends, draws: Draws, id: string, wanted: Append["effect"]) =>
  Effect.gen(function*() {
    const name = `n${appends.attempts.length}`
    // an actor asks only the last one, so that no two wait for each other
    const effect = wanted === "ask" && id === ids.at(-1) ? "none" : wanted
    const to = effect === "ask" ? ids.at(-1)! : draws.pick(ids)
    const request = new Append({ name, effect, to, millis: draws.size(1, 3 * run.configuration.tempo) })
    const attempt: Attempt = { id, request, node: draws.pick(run.members()), position: undefined, calls: 0 }
    const key = run.allows("durable keys") && draws.chance(0.5) ? name : undefined
    appends.attempts.push(attempt)
    if (effect !== "none") run.used(`durable ${effect}`)
    const call = Effect.flatMap(refTo(id), (ref) => {
      attempt.calls++
      return Effect.match(DurableActor.ask(ref, request, { key }), {
        onSuccess: (position) => appends.answered(attempt, position),
        onFailure: (error) => {
          if (typeof error === "string" || error._tag !== "OutcomeUnknown") attempt.calls--
          if (typeof error !== "string" && error._tag !== "StepFailed") run.count(`durable: ${error.reason}`)
        }
      })
    })
    yield* at(attempt.node, call)
    if (key === undefined || run.isHealed()) return
    run.count("durable: a key is repeated")
    yield* at(draws.pick(run.members()), call)
  })

/** Follows the events of the first actor. */
const subscribe = (run: Run, appends: Appends, subscriber: { last: number }) =>
  Effect.flatMap(
    refTo(ids[0]!),
    (ref) =>
      Stream.runForEach(DurableActor.events(ref, { after: subscriber.last }), ({ event, number }) =>
        Effect.sync(() => {
          if (number !== ++subscriber.last) {
            run.violation("events have no gap", `${number} after ${subscriber.last - 1}`)
          }
          appends.observe(ids[0]!, number, event)
        }))
  ).pipe(
    Effect.catch((error) =>
      Effect.sync(() => error._tag === "EventsLost" ? run.violation("events have no gap", error.message) : undefined)
    )
  )

const settle = (run: Run, at: At<Node>, appends: Appends, rooms: Rooms, subscriber: { last: number }) => {
  const obstacle = Effect.gen(function*() {
    const room = yield* rooms.obstacle
    if (room !== undefined) return room
    const { jobs, sends } = (yield* DurableActors.DurableActors).figures()
    if (jobs + sends > 0) return `${jobs} jobs and ${sends} sends are left`
    const reminders = yield* Stream.runCount(DurableActors.reminders)
    if (reminders > 0) return `${reminders} reminders are left`
    // each effect is read before its step, and the lists are read twice
    const deadLetters = yield* Stream.runCollect(DurableActors.deadLetters)
    const dead = rooms.withoutMissedTimes(deadLetters).map(({ message }) =>
      message instanceof Append ? message.name : ""
    )
    const readAll = Effect.forEach(ids, (id) => Effect.map(read(appends, id), (names) => [id, names] as const))
    const [before, lists] = [new Map(yield* readAll), new Map(yield* readAll)]
    if (ids.some((id) => before.get(id)!.length !== lists.get(id)!.length)) return "the actors still work"
    appends.judgeEffects(lists, dead)
    const missing = appends.judge(lists, dead)
    if (missing !== undefined) return `${missing} has not arrived`
    return subscriber.last < lists.get(ids[0]!)!.length ? `the subscriber is at event ${subscriber.last}` : undefined
  })
  return atEachMember(
    run,
    at,
    "durable effects arrive",
    Effect.catch(obstacle, (error) => Effect.succeed(error.message))
  )
}
