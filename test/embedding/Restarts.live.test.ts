import { assert, describe, it } from "@effect/vitest"
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Option from "effect/Option"
import * as References from "effect/References"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Receptionist from "synod/actor/Receptionist"
import { ActorNode } from "synod/durable"
import * as DistributedLock from "synod/services/DistributedLock"
import * as FailureDetector from "synod/services/FailureDetector"
import * as KeyValue from "synod/services/KeyValue"
import * as Raft from "synod/services/Raft"
import * as TransactionalStore from "synod/services/TransactionalStore"
import * as TwoPhaseCommit from "synod/services/TwoPhaseCommit"
import * as Storage from "synod/storage/Storage"
import { add, Counter } from "../durable/actors/actor-node/support.js"
import { freePort, tcp } from "../network/support.js"
import { id } from "../services/support.js"

interface Place {
  readonly node: string
  readonly ports: Readonly<Record<string, number>>
  readonly data: string
}

interface Application<S> {
  readonly layer: (place: Place) => Layer.Layer<S, unknown>
  /** Uses each service once, together with the other nodes. */
  readonly use: (nodes: ReadonlyArray<string>) => Effect.Effect<unknown, unknown, NoInfer<S>>
}

const application = <S>(one: Application<S>): Application<never> => one as unknown as Application<never>

class Ping extends Actor.Request("Ping", { success: Schema.Void }) {}
const Pinged = Actor.make("Pinged", { messages: [Ping], initial: () => 0 }).on({
  Ping: (n) => Actor.reply(undefined, n)
})
const keyOf = (node: string) => Receptionist.key(node, Pinged)

/** On a busy machine, three members in one process miss the default, and rightly warn that they have no leader. */
const electionTimeout = "1 second"

const services = application({
  layer: ({ data, node, ports }) => {
    const place = { node, nodes: Object.keys(ports) }
    const commit = Layer.unwrap(Effect.map(
      TransactionalStore.make({ node, name: "store" }),
      (store) =>
        TwoPhaseCommit.layer({ ...place, participants: [TwoPhaseCommit.shared(store, TransactionalStore.payload)] })
    ))
    const actor = Layer.effectDiscard(
      Effect.flatMap(ActorSystem.spawn(Pinged), (ref) => Receptionist.register(keyOf(node), ref))
    )
    return Layer.mergeAll(
      Layer.provide(Layer.merge(KeyValue.layer, DistributedLock.layer()), Raft.layer({ ...place, electionTimeout })),
      Layer.provideMerge(actor, ActorSystem.layer(place)),
      commit,
      FailureDetector.layerAdaptive(place)
    ).pipe(Layer.provide([tcp(id(node), ports), Storage.layerFile({ directory: data })]))
  },
  use: (nodes) =>
    Effect.all([
      DistributedLock.withLock("one")(() => KeyValue.put("key", "value")),
      Effect.forEach(nodes, (node) =>
        Stream.runHead(Stream.flattenIterable(Receptionist.changes(keyOf(node)))).pipe(
          Effect.flatMap((ref) => ActorRef.ask(Option.getOrThrow(ref), new Ping()))
        )),
      TwoPhaseCommit.run(
        nodes.map((node) =>
          TwoPhaseCommit.enlist({ node: id(node), id: "store", payload: TransactionalStore.payload }, [{
            _tag: "Put",
            key: "key",
            value: node
          }])
        )
      ).pipe(Effect.filterOrFail(({ _tag }) => _tag === "Committed"))
    ])
})

const durable = application({
  layer: ({ data, node, ports }) => {
    const peers = Object.fromEntries(Object.entries(ports).map(([name, port]) => [name, `127.0.0.1:${port}`]))
    const member = Object.keys(peers).length === 1 ? {} : { id: node, peers, secret: "a secret of this test only" }
    // the election timeout is a fifth of `lostAfter`
    return ActorNode.layer([Counter], { data, partitions: 4, lostAfter: "5 seconds", ...member })
  },
  use: () => Effect.forEach(["ann", "bob", "cy", "di"], (name) => add(name), { concurrency: 4 })
})

/** Starts the nodes, restarts each in turn while the others work, and stops them. Returns the warnings and errors. */
const rollingRestart = ({ layer, use }: Application<never>, nodes: ReadonlyArray<string>) =>
  Effect.gen(function*() {
    const folder = yield* Effect.acquireRelease(
      Effect.sync(() => mkdtempSync(join(tmpdir(), "synod-restart-"))),
      (path) => Effect.sync(() => rmSync(path, { recursive: true, force: true }))
    )
    const ports = Object.fromEntries(
      yield* Effect.forEach(nodes, (node) => Effect.map(freePort, (port) => [node, port]))
    )
    const warnings: Array<string> = []
    let phase = "start"
    const running = new Map<
      string,
      { readonly scope: Scope.Closeable; readonly context: Context.Context<never> }
    >()
    const on = <A, E, R>(node: string, effect: Effect.Effect<A, E, R>) =>
      effect.pipe(
        Effect.provide(
          Logger.layer([Logger.make(({ message }) => void warnings.push(`${phase}, at ${node}: ${message}`))])
        ),
        Effect.provideService(References.MinimumLogLevel, "Warn")
      )
    const start = (node: string) =>
      Effect.gen(function*() {
        const scope = yield* Effect.acquireRelease(Scope.make(), (own) => Scope.close(own, Exit.void))
        const context = yield* on(node, Layer.buildWithScope(layer({ node, ports, data: join(folder, node) }), scope))
        running.set(node, { scope, context })
      })
    const stop = (node: string) => on(node, Effect.suspend(() => Scope.close(running.get(node)!.scope, Exit.void)))
    const work = (up: ReadonlyArray<string>) =>
      Effect.forEach(up, (node) =>
        Effect.retry(on(node, Effect.provide(use(up), running.get(node)!.context)), {
          times: 20,
          schedule: Schedule.spaced(100)
        }))
    yield* Effect.forEach(nodes, start, { concurrency: 3 })
    yield* work(nodes)
    warnings.length = 0 // the members of a new cluster say for whom they wait
    for (const node of nodes) {
      phase = `${node} stops`
      yield* stop(node)
      yield* work(nodes.filter((other) => other !== node))
      phase = `${node} starts`
      yield* start(node)
      yield* work(nodes)
    }
    phase = "end"
    yield* Effect.forEach(nodes, stop, { concurrency: 3 })
    return warnings
  }).pipe(Effect.scoped)

describe.concurrent("a healthy restart logs no warning", () => {
  for (const [name, one] of Object.entries({ "the services on Raft": services, "durable actors": durable })) {
    for (const nodes of [["a"], ["a", "b", "c"]]) {
      it.live(`${name}, on ${nodes.length === 1 ? "a single node" : "three members on TCP, one after the other"}`, () =>
        Effect.map(rollingRestart(one, nodes), (warnings) => assert.deepStrictEqual(warnings, [])))
    }
  }
})
