/** The endings of a generated application: on simulated nodes of the real runtime, and in the model. */
import { Deferred, Effect, Layer, Queue, Schedule, Stream } from "effect"
import { ActorStore, DurableActor, DurableActors, Network, NodeId } from "synod"
import * as records from "synod/durable/actors/internal/rows/records"
import { actorKey, generationPrefix, partitionOf } from "synod/durable/actors/internal/rows/rowKeys"
import { allRows } from "synod/durable/actors/internal/runtime/Reads"
import { entryOf, typeOf } from "synod/durable/actors/internal/schemas/ActorType"
import { makeMemory } from "synod/durable/actors/internal/stores/memory"
import { ActorCheck } from "synod/lab"
import { Outside } from "synod/lab/applications/internal/Outside"
import * as Deterministic from "synod/lab/testing/Deterministic"
import * as Nodes from "synod/lab/testing/Nodes"
import { endingOf, pickerOf } from "./generator.js"

/**
 * What goes wrong in a run. `isolation` cuts a host from the store, and `outage` cuts the clients from the hosts beyond the
 * deadline of a call. `slowness` lets one request or commit outlast each timeout.
 */
export const troubles = ["none", "kill", "pause", "isolation", "outage", "slowness", "sleep"] as const
/** In a `lone` run one host also serves the clients, and nothing goes wrong. That takes a fraction of the time. */
export type Trouble = typeof troubles[number] | "lone"

const partitions = [0, 1, 2, 3]
const rowsOf = (store, table) =>
  Effect.map(Effect.forEach(partitions, (partition) => allRows(store, table, partition)), (all) => all.flat())

/** Reads the rows themselves, because a call would wake its actor. */
const viewOf = (store, ledger, events) =>
  Effect.map(Effect.forEach(partitions, (partition) => allRows(store, "actors", partition)), (tables) => {
    // the generation of a collection is unique only within its partition
    const tableOf = ({ name }, id) => tables[partitionOf(actorKey(name, id), partitions.length)]
    const under = (rows, prefix) => rows.filter(([key]) => key.startsWith(prefix)).map(([, value]) => value)
    const rowOf = ({ name }, id) =>
      under(tableOf({ name }, id), actorKey(name, id)).map((row) => records.actorRow.decode(row))[0]
    const read = ({ declared }, kind, value) => typeOf(declared).read(kind, value, undefined)
    return {
      stateOf: (type, id) => rowOf(type, id)?.state ? read(type, "state", rowOf(type, id).state) : [],
      rowsOf: (type, id, tag) =>
        new Map(
          rowOf(type, id)?.collections?.flatMap(({ generation }) =>
            under(tableOf(type, id), generationPrefix(generation))
          )
            .map((row) => entryOf(read(type, "collection", { ...records.collectionRow.decode(row), tag })))
        ),
      eventsOf: (type, id) =>
        under(events, actorKey(type.name, id)).map((row) => read(type, "event", records.eventRow.decode(row))),
      entriesOf: () => [...ledger.keys()].sort().map((key) => [key, JSON.parse(ledger.get(key))])
    }
  })

const simulate = (application: ActorCheck.Options, trouble: Trouble, seed: number) =>
  Effect.gen(function*() {
    const { actors, clients } = application
    const pick = pickerOf(seed)
    const links = { delay: { _tag: "Uniform", min: 1, max: pick(5, 80) } }
    const isPlanned = (defect) => /boom|a part of a transaction cannot call/.test(String(defect))
    const cluster = yield* Nodes.make({ links, allowsDefect: isPlanned })
    const store = yield* makeMemory({ node: NodeId.make("store"), network: {}, partitions: partitions.length })
    const [ledger, hosts, requests] = [new Map(), new Map(), yield* Queue.unbounded()]
    let [unfinished, countdown, isolated] = [0, Infinity, undefined]

    /** Starts an effect outside of the nodes, so that it outlasts its caller. */
    const detach = (effect) => {
      unfinished++
      return Queue.offer(requests, Effect.tap(Effect.orDie(effect), Effect.sync(() => unfinished--)))
    }
    yield* Effect.forkScoped(Effect.forever(Effect.flatMap(Queue.take(requests), Effect.forkChild)))
    const lasting = (millis, begin, end) => Effect.andThen(begin, Effect.delay(end, millis))
    const strikes = {
      kill: (host) => lasting(pick(100, 100, 4_000), host.kill, host.restart()),
      pause: (host) => lasting(5_000, host.pause, host.resume),
      isolation: ({ name }) =>
        lasting(10_000, Effect.sync(() => isolated = name), Effect.sync(() => isolated = undefined)),
      outage: () => lasting(16_000, cluster.cut(caller, [...hosts.values()]), cluster.heal)
    }
    /** One way of a request of this host. The trouble begins on such a way, where it matters. */
    const travel = (name, delays) =>
      Effect.gen(function*() {
        const isStruck = countdown-- === 0
        if (isStruck && trouble in strikes) {
          yield* detach(Effect.delay(lasting(3_000, strikes[trouble](hosts.get(name)), Effect.void), pick(0, 0, 500)))
        }
        const millis = isStruck ? trouble === "slowness" ? 5_000 : pick(1, 600, 8_000, 8_000) : pick(...delays)
        if (isStruck) yield* detach(Effect.sleep(millis))
        yield* Effect.sleep(millis)
      })
    const outsideOf = (name) => ({
      pause: Effect.suspend(() => Effect.sleep(pick(0, 500, 1_000, 1_500, 2_000, 2_500, 3_000, 4_000))),
      choose: (texts) => Effect.sync(() => pick(0, ...texts.keys())),
      update: (_, key, f) =>
        Effect.gen(function*() {
          const update = Effect.sync(() => {
            const before = ledger.get(key)
            ledger.set(key, f(before))
            return before
          })
          // an outside system stores such a row and sends its notice, whatever becomes of its caller
          if (key !== "all") return yield* update
          const [answer, way] = [yield* Deferred.make(), travel(name, [1, 20, 150, 300])]
          yield* detach(way.pipe(Effect.andThen(update), Effect.tap(way), Deferred.into(answer)))
          return yield* Deferred.await(answer)
        }),
      notify: (type, id, message) =>
        Effect.suspend(() => {
          const call = Effect.flatMap(DurableActor.ref(type, id), DurableActor.execute(message))
          return detach(Effect.delay(caller.run(Effect.retry(call, Schedule.spaced(500))), pick(1, 300)))
        })
    })
    const storeOf = (name, network) => {
      const reached = Effect.suspend(() => isolated === name ? Effect.delay(reached, 500) : Effect.void)
      const remote = (method, wayOf) => (argument, ...rest) =>
        Effect.all([wayOf(argument), reached, Effect.suspend(() => store[method](argument, ...rest)), wayOf(argument)])
          .pipe(Effect.map((results) => results[2]))
      const isStep = ({ writes }) => writes.some(({ table }) => table === "actors" || table === "jobs")
      const slow = () => Effect.sleep(pick(1, 100, 600))
      const brief = () => Effect.sleep(pick(1, 1, 30))
      return {
        ...store,
        node: name,
        network,
        get: remote("get", brief),
        // a read of an index is no snapshot of its partitions
        scan: (ranges) =>
          ranges[0]?.after.startsWith("%i/")
            ? Effect.forEach(ranges, (one) => Effect.map(remote("scan", slow)([one]), ([page]) => page), {
              concurrency: 4
            })
            : remote("scan", brief)(ranges),
        coordinate: remote("coordinate", () => Effect.void),
        commit: remote("commit", (batches) => batches.some(isStep) ? travel(name, [1, 1, 20, 120]) : brief())
      }
    }
    const start = (name, layer) => {
      const own = Layer.effect(ActorStore.ActorStore, Effect.map(Network.Network, (network) => storeOf(name, network)))
      return cluster.start(name, Layer.provideMerge(layer, Layer.merge(own, Layer.succeed(Outside, outsideOf(name)))))
    }

    // a singleton wakes again when a second host takes it, and the model counts that as a fault
    const isAlone = trouble === "lone" || trouble === "none" && actors[0].declared.singletons?.length > 0
    const options = trouble === "sleep" ? { sleepAfter: 1 } : {}
    for (const name of isAlone ? ["h1"] : ["h1", pick("h2", "h3", "h4")]) {
      hosts.set(name, yield* start(name, DurableActors.layer(actors, options)))
    }
    const caller = trouble === "lone" ? hosts.get("h1") : yield* start("caller", DurableActors.layerCaller(actors))
    yield* Effect.sleep(isAlone ? 0 : 3_000)
    if (!["none", "lone", "sleep"].includes(trouble)) {
      countdown = seed % 8
    }
    for (const client of Object.values(clients)) {
      yield* detach(Effect.delay(caller.run(client), pick(0, 0, 100, 400, 900)))
    }

    if (application.maxResends > 0) {
      const retry = Effect.flatMap(
        Stream.runCollect(DurableActors.deadLetters),
        (all) => all.length === 0 ? Effect.void : DurableActors.resend(pick(...all).key)
      )
      yield* detach(Effect.delay(caller.run(Effect.ignore(retry)), pick(1_500, 3_000, 7_000)))
    }
    const running = Effect.map(
      DurableActors.DurableActors,
      ({ env: { waits } }) => waits.count("step") + waits.count("job")
    )
    /** A view also has the events that the store has removed a minute after the deletion of their actor. */
    const published = new Map()
    const restingEnding = Effect.gen(function*() {
      if (unfinished > 0) {
        return undefined
      }
      for (const [key, value] of yield* rowsOf(store, "events")) {
        published.set(key, value)
      }
      for (const table of ["jobs", "outbox", "reminders"]) {
        if ((yield* rowsOf(store, table)).length > 0) {
          return undefined
        }
      }
      if (
        (yield* rowsOf(store, "counters")).some(([key]) => key.startsWith("!"))
      ) {
        // a transaction is open. One that always crashes is given up after twelve minutes
        return yield* Effect.as(Effect.sleep(5_000), undefined)
      }
      for (const host of hosts.values()) {
        if ((yield* host.run(running)) > 0) {
          return undefined
        }
      }
      return endingOf(application, yield* viewOf(store, ledger, [...published]))
    })
    // a singleton that was deleted wakes again within some seconds
    const calmMillis = actors[0].declared.singletons?.length > 0 ? 7_000 : 700
    for (let polls = 0, last; polls < 200; polls++) {
      const ending = yield* Effect.delay(restingEnding, last === undefined ? 700 : calmMillis)
      if (ending !== undefined && ending === last) {
        return ending
      }
      last = ending
    }
    return yield* Effect.die(new Error("the application does not end"))
  })

/** The trouble begins on the way with the number `seed % 8`. */
export const realEnding = (application: ActorCheck.Options, trouble: Trouble, seed: number): Effect.Effect<string> =>
  Effect.flatMap(Deterministic.run(simulate(application, trouble, seed), { seed, preemption: 0 }), ({ exit }) => exit)

/** Returns those of these endings that the model lacks. The check raises its faults one by one, until it has met all. */
export const missingIn = (application: ActorCheck.Options, endings: ReadonlyArray<string>, maxFaults: number) =>
  Effect.gen(function*() {
    const missing = new Set(endings)
    const isOpen = (view) => {
      missing.delete(endingOf(application, view))
      return missing.size > 0
    }
    const report = yield* ActorCheck.run({
      ...application,
      symmetry: [],
      maxFaults,
      atEnd: { "some are missing": isOpen }
    })
    return { missing: [...missing], report }
  })
